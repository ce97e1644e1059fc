import JSONDocument

/// Where a pod goes, or why nowhere.
public enum Decision: Sendable, Hashable {
  /// What is to be written for the devices that it claims, before it is bound.
  case place(node: String, devices: [DeviceStep] = [])
  /// It will go to this node once its claims are bound; what is to be written for that, if anything.
  case awaitVolumes(node: String, steps: [VolumeStep])
  /// What keeps it off every node alike.
  case blocked(nodes: Int, reason: String)
  /// How many nodes gave each reason, and the names of those where other pods may make room.
  case unschedulable(nodes: Int, reasons: [String: Int], yielding: [String] = [])
  /// Something that it needs can't be made sense of.
  case failed(String)
  /// It waits for its PodGroup, for this reason.
  case waiting(String)

  /// The chosen node, if there is one.
  var node: String? {
    switch self {
    case .place(let node, _), .awaitVolumes(let node, _): node
    default: nil
    }
  }

  /// As `kubectl describe` shows it, in upstream's words.
  public var message: String {
    switch self {
    case .place(let node, _): return "assigned to \(node)"
    case .awaitVolumes(let node, _): return "waiting for volumes on \(node)"
    case .blocked(let nodes, let reason): return "0/\(nodes) nodes are available: \(reason)."
    case .unschedulable(0, _, _): return "no nodes available to schedule pods"
    case .unschedulable(let nodes, let reasons, _): return Self.message(nodes, reasons)
    case .failed(let text), .waiting(let text): return text
    }
  }

  static func message(_ nodes: Int, _ reasons: [String: Int]) -> String {
    let list = reasons.map { "\($0.value) \($0.key)" }.sorted().joined(separator: ", ")
    return "0/\(nodes) nodes are available: \(list)."
  }
}

extension ClusterSnapshot {
  /// Counts a decision's devices and volumes as taken until their writes are observed.
  mutating func assume(_ decision: Decision) {
    if case .place(_, let steps) = decision { for step in steps { devices.assume(step) } }
    if case .awaitVolumes(_, let steps) = decision { for step in steps { storage.assume(step) } }
  }

  /// Reverts `assume`.
  mutating func forget(_ decision: Decision) {
    if case .place(_, let steps) = decision { for step in steps { devices.forget(step) } }
    if case .awaitVolumes(_, let steps) = decision { for step in steps { storage.forget(step) } }
  }
}
