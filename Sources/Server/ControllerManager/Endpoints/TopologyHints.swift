import JSONDocument
import KubernetesCore

/// The zone hints of a Service with `service.kubernetes.io/topology-mode: Auto` (KEP-2433). Pure.
///
/// Each zone gets ready endpoints in proportion to its allocatable CPU, its own first. No endpoint
/// gets a hint if those of some zone would be overloaded by more than 20%.
struct TopologyHints {
  /// A node's share in the traffic.
  struct NodeCapacity: Equatable, Sendable {
    /// Empty if the node has no zone label.
    var zone: String
    var milliCPU: Int64
  }

  private static let overloadFactor: Double = 1.2

  /// The zone that each ready endpoint serves, by pod UID.
  private(set) var zones: [String: String] = [:]
  /// Why there are no hints, in the words of the Kubernetes event.
  private(set) var obstacle: String?

  static func isRequested(by service: JSONValue) -> Bool {
    let mode =
      service.meta.annotation("service.kubernetes.io/topology-aware-hints")
      ?? service.meta.annotation("service.kubernetes.io/topology-mode")
    return mode == "Auto" || mode == "auto"
  }

  /// - Parameter nodeZones: The zone of each endpoint's node, by node name.
  init(endpoints: [ServiceEndpoint], zones nodeZones: [String: String], nodes: [NodeCapacity]) {
    let ready = endpoints.filter(\.isReady)
    var cpu: [String: Double] = [:]
    for node in nodes { cpu[node.zone, default: 0] += Double(node.milliCPU) }
    let total = cpu.values.reduce(0, +)
    let shares = cpu.mapValues { total > 0 ? $0 * Double(ready.count) / total : 0 }
    let minimums = shares.mapValues { Int(($0 / Self.overloadFactor).rounded(.up)) }
    let counts = "(\(ready.count) endpoints, \(cpu.count) zones)"
    if cpu.count < 2 || nodes.contains(where: { $0.zone.isEmpty || $0.milliCPU <= 0 }) {
      obstacle =
        "Insufficient Node information: allocatable CPU or zone not specified on one or more nodes"
    } else if ready.count < cpu.count {
      obstacle = "Insufficient number of endpoints \(counts)"
    } else if minimums.values.reduce(0, +) > ready.count {
      obstacle =
        "Unable to allocate minimum required endpoints to each zone without exceeding overload "
        + "threshold \(counts)"
    } else if ready.contains(where: { nodeZones[$0.nodeName]?.isEmpty ?? true }) {
      obstacle = "One or more endpoints do not have a zone specified"
    }
    guard obstacle == nil else { return }
    var members = cpu.mapValues { _ in [String]() }
    for endpoint in ready {
      members[nodeZones[endpoint.nodeName] ?? "", default: []].append(endpoint.podUID)
    }
    Self.balance(&members, shares: shares, minimums: minimums)
    for (zone, uids) in members {
      for uid in uids { zones[uid] = zone }
    }
  }

  /// Moves endpoints between zones until each has its minimum and none is far from its share.
  private static func balance(
    _ members: inout [String: [String]], shares: [String: Double], minimums: [String: Int]
  ) {
    let names = members.keys.sorted()
    func spare(_ zone: String) -> Int { (members[zone]?.count ?? 0) - (minimums[zone] ?? 0) }
    func surplus(_ zone: String) -> Double {
      min(Double(spare(zone)), Double(members[zone]?.count ?? 0) - (shares[zone] ?? 0))
    }
    while let giver = names.filter({ spare($0) > 0 }).max(by: { surplus($0) < surplus($1) }) {
      let overloaded = names.first { spare($0) < 0 }
      guard let receiver = overloaded ?? names.min(by: { surplus($0) < surplus($1) }) else {
        return
      }
      let (excess, deficit) = (surplus(giver), -surplus(receiver))
      guard overloaded != nil || min(excess, deficit) >= 0.5 && max(excess, deficit) >= 1,
        let moved = members[giver]?.popLast()
      else { return }
      members[receiver]?.append(moved)
    }
  }
}

extension TopologyHints.NodeCapacity {
  /// Returns nil for a node that is not ready or belongs to the control plane.
  init?(_ node: CoreV1.Node) {
    let isExcluded = ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"]
      .contains { node.metadata.label($0) != nil }
    guard !isExcluded, node.isReady else { return nil }
    zone = node.metadata.label(EndpointPlaces.zoneLabel) ?? ""
    milliCPU = node.status.allocatable["cpu"]?.milliValue ?? 0
  }
}
