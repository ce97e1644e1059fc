import KubernetesCore

/// The placed members of each PodGroup, for preemption.
struct RunningGangs: Sendable {
  /// The UIDs of the members that are not terminating.
  private(set) var members: [ObjectKey: Set<String>] = [:]
  /// The number of members that must run together. Groups that need at most one are absent.
  private(set) var minimums: [ObjectKey: Int] = [:]
  /// The preemptor's UID by the victim's, for members whose deletion may not be observed yet.
  private(set) var preemptors: [String: String] = [:]

  mutating func add(_ pod: SchedulingPod) {
    guard let key = pod.group, !pod.isBeingDeleted else { return }
    members[key, default: []].insert(pod.uid)
  }

  mutating func remove(_ pod: SchedulingPod) {
    if let key = pod.group { members.remove(pod.uid, under: key) }
  }

  mutating func setMinimum(_ minimum: Int, of group: ObjectKey) {
    minimums[group] = minimum > 1 ? minimum : nil
  }

  mutating func recordVictims(_ victims: [SchedulingPod], of preemptor: SchedulingPod) {
    for victim in victims where victim.group != nil { preemptors[victim.uid] = preemptor.uid }
  }

  mutating func forgetVictim(_ uid: String) { preemptors[uid] = nil }
}
