/// The latest cluster changes that could make a pod fit, to name the cause of its binding.
struct ChangeHistory: Sendable {
  private struct Stamp {
    var sequence: UInt64
    var revision: UInt64
  }

  /// Counts the changes in the order of their arrival, which differs from revision order across
  /// informers.
  private(set) var sequence: UInt64 = 0
  private var byKind: [SchedulingQueue.Change: Stamp] = [:]
  private var byNode: [String: [SchedulingQueue.Change: Stamp]] = [:]

  mutating func record(_ change: SchedulingQueue.Change, revision: UInt64, node: String?) {
    guard revision > 0 else { return }
    sequence += 1
    let stamp = Stamp(sequence: sequence, revision: revision)
    byKind[change] = stamp
    if let node { byNode[node, default: [:]][change] = stamp }
  }

  mutating func forget(node: String) { byNode[node] = nil }

  /// Returns the revision of the last change after `sequence` that may help the pod, or 0.
  ///
  /// - Parameter node: Considers only the changes on this node; nil for all changes.
  func revision(helping pod: SchedulingPod, on node: String?, after sequence: UInt64) -> UInt64 {
    let stamps = node.map { byNode[$0] ?? [:] } ?? byKind
    return stamps.filter { $0.value.sequence > sequence && $0.key.mayHelp(pod) }
      .map(\.value.revision).max() ?? 0
  }
}
