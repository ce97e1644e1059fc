import JSONDocument
import KubernetesClient
import KubernetesCore

/// What is written for a claim once its pod has a node.
public struct VolumeStep: Sendable, Hashable {
  public enum Target: Sendable, Hashable {
    /// A volume is to be made for this node.
    case node(String)
    /// This volume is there already.
    case volume(String)
  }

  public var claim: ObjectKey
  public var target: Target
}

/// Claims, volumes and classes, with what was decided about them and has not been seen yet.
struct StorageSnapshot: Sendable {
  private(set) var claims: [ObjectKey: JSONValue] = [:]
  private(set) var volumes: [String: JSONValue] = [:]
  var classes: [String: JSONValue] = [:]
  var capacities = StorageCapacities()
  /// How many volumes of each driver can be attached to a node.
  private var limits: [String: [String: Int64]] = [:]
  private var assumed: [ObjectKey: VolumeStep.Target] = [:]

  /// A volume as its driver counts it.
  struct Attachment: Hashable {
    var driver: String
    var volume: String
  }

  /// - Parameter object: the CSINode of the node; nil: it is gone.
  mutating func setLimits(of node: String, _ object: JSONValue?) {
    var found: [String: Int64] = [:]
    for driver in object?.at("spec", "drivers")?.arrayValue ?? [] {
      guard let name = driver["name"]?.stringValue else { continue }
      found[name] = driver.at("allocatable", "count")?.intValue
    }
    limits[node] = found.isEmpty ? nil : found
  }

  /// The volume that a claim has, or will have of the class's provisioner; nil: none that is counted.
  func attachment(of key: ObjectKey) -> Attachment? {
    guard !limits.isEmpty, let claim = claims[key].map({ ClaimFacts($0) }) else { return nil }
    if !claim.volumeName.isEmpty {
      guard let source = volumes[claim.volumeName]?.at("spec", "csi"),
        let driver = source["driver"]?.stringValue, let volume = source["volumeHandle"]?.stringValue
      else { return nil }
      return Attachment(driver: driver, volume: volume)
    }
    return classes[claim.className]?["provisioner"]?.stringValue.map {
      Attachment(driver: $0, volume: key.description)
    }
  }

  /// Whether a node can have so many volumes more.
  func hasRoom(for new: Set<Attachment>, on node: SchedulingNode) -> Bool {
    guard !new.isEmpty, let limits = limits[node.name] else { return true }
    let there = Set(node.pods.values.flatMap(\.claims).compactMap(attachment))
    let more = new.subtracting(there)
    return limits.allSatisfy { driver, limit in
      let count = more.count { $0.driver == driver }
      return count == 0 || there.count { $0.driver == driver } + count <= limit
    }
  }

  mutating func setClaim(_ key: ObjectKey, _ claim: JSONValue?) {
    if let claim {
      let facts = ClaimFacts(claim)
      if facts.isBound || facts.selectedNode != nil || claims[key]?.meta.uid != claim.meta.uid {
        assumed[key] = nil
      }
    } else {
      assumed[key] = nil
    }
    claims[key] = claim
  }

  /// Tells whether the change may let a pod in that was turned away.
  mutating func setVolume(_ name: String, _ volume: JSONValue?) -> Bool {
    let old = volumes[name]
    volumes[name] = volume
    return old?["spec"] != volume?["spec"]
      || old?.at("status", "phase") != volume?.at("status", "phase")
  }

  mutating func assume(_ step: VolumeStep) { assumed[step.claim] = step.target }
  mutating func forget(_ step: VolumeStep) { assumed[step.claim] = nil }

  func assumption(_ claim: ObjectKey) -> VolumeStep.Target? { assumed[claim] }

  func isAssumed(volume: String) -> Bool { assumed.values.contains(.volume(volume)) }
}
