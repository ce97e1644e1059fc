import JSONDocument
import KubernetesCore

/// A driver's description of this node, and the changes it implies for the Node and CSINode. Pure.
struct CSINodeEntry: Sendable, Hashable {
  static let annotation: String = "csi.volume.kubernetes.io/nodeid"

  var driver: String
  var nodeID: String
  var topology: [String: String] = [:]
  /// Zero or less: no limit.
  var maximumVolumes: Int64 = 0

  /// Returns the patch of a Node's metadata that adds this driver; nil if nothing is missing.
  ///
  /// - Throws: If a topology label exists with another value.
  func patch(for node: CoreV1.Node) throws(PodError) -> JSONValue? {
    var identifiers = Self.identifiers(node)
    identifiers[driver] = nodeID
    var patch = Self.patch(for: node, identifiers: identifiers)
    for (key, value) in topology.sorted(by: { $0.key < $1.key }) {
      guard let existing = node.metadata.label(key) else {
        patch = patch ?? [:]
        patch?.set(.string(value), at: "labels", key)
        continue
      }
      guard existing == value else {
        throw PodError(
          "FailedRegistration",
          "detected topology value collision: driver reported \"\(key)\":\"\(value)\" but the "
            + "Node's label is \"\(existing)\"; correct or remove the label")
      }
    }
    return patch
  }

  /// Returns the patch that removes the node IDs of other drivers than `kept`. Topology labels
  /// stay, because PersistentVolumes refer to them.
  static func patch(for node: CoreV1.Node, keeping kept: (String) -> Bool) -> JSONValue? {
    patch(for: node, identifiers: identifiers(node).filter { kept($0.key) })
  }

  /// Returns a CSINode's drivers one update closer to listing this one. Only `allocatable` can
  /// change in place, so another node ID or topology takes a removal first.
  func add(to drivers: [StorageV1.CSINodeDriver]) -> [StorageV1.CSINodeDriver] {
    var wanted = StorageV1.CSINodeDriver()
    (wanted.name, wanted.nodeID, wanted.topologyKeys) = (driver, nodeID, topology.keys.sorted())
    var drivers = drivers
    let index = drivers.firstIndex { $0.name == driver } ?? drivers.count
    if index == drivers.count { drivers.append(wanted) }
    guard drivers[index].nodeID == nodeID, Set(drivers[index].topologyKeys) == Set(topology.keys)
    else { return drivers.filter { $0.name != driver } }
    if maximumVolumes > 0 {
      drivers[index].allocatable.count = min(maximumVolumes, Int64(Int32.max))
    } else {
      drivers[index].json["allocatable"] = nil
    }
    return drivers
  }

  private static func identifiers(_ node: CoreV1.Node) -> [String: String] {
    node.metadata.annotation(annotation).flatMap { try? JSONValue(parsing: $0) }?.stringMembers
      ?? [:]
  }

  private static func patch(for node: CoreV1.Node, identifiers: [String: String]) -> JSONValue? {
    guard identifiers != Self.identifiers(node) else { return nil }
    let sorted = JSONObject(identifiers.sorted { $0.key < $1.key }.map { ($0, .string($1)) })
    let value: JSONValue = sorted.isEmpty ? .null : .string(JSONValue.object(sorted).text)
    return ["annotations": [annotation: value]]
  }
}
