import KubernetesCore

/// The rule for one preemptor's victims in gangs: a gang keeps its `minCount` or is preempted whole.
struct GangDisruption {
  private struct Gang {
    var members: [SchedulingPod]
    /// The members that no other preemptor is deleting.
    var staying: Set<String>
    /// The number of staying members above the minimum; negative if the gang is already below it.
    var surplus: Int
    /// Whether all members have a lower priority, and the preemptor has no affinity to any.
    var isPreemptible: Bool
  }

  private let preemptor: SchedulingPod
  private var gangs: [ObjectKey: Gang] = [:]

  init(preemptor: SchedulingPod) { self.preemptor = preemptor }

  /// Drops the pods whose loss would break a gang that cannot be preempted whole.
  ///
  /// - Parameter ranked: The lower-priority pods of one node, the most important first.
  mutating func candidates(among ranked: [SchedulingPod], in cluster: ClusterSnapshot)
    -> [SchedulingPod]
  {
    var taken: [ObjectKey: Int] = [:]
    var candidates: [SchedulingPod] = []
    for pod in ranked.reversed() {
      if let key = pod.group, let gang = load(key, from: cluster), !gang.isPreemptible,
        gang.staying.contains(pod.uid)
      {
        guard taken[key, default: 0] < gang.surplus else { continue }
        taken[key, default: 0] += 1
      }
      candidates.append(pod)
    }
    return candidates.reversed()
  }

  /// Returns all members of the gangs that the victims take below their minimum.
  ///
  /// - Parameter victims: Pods that `candidates` returned.
  func membersOfGangs(brokenBy victims: [SchedulingPod]) -> [SchedulingPod] {
    var taken: [ObjectKey: Int] = [:]
    var members: [SchedulingPod] = []
    for victim in victims {
      guard let key = victim.group, let gang = gangs[key], gang.staying.contains(victim.uid) else {
        continue
      }
      taken[key, default: 0] += 1
      if taken[key] == max(gang.surplus, 0) + 1 { members += gang.members }
    }
    return members
  }

  private mutating func load(_ key: ObjectKey, from cluster: ClusterSnapshot) -> Gang? {
    if let gang = gangs[key] { return gang }
    guard let minimum = cluster.gangs.minimums[key] else { return nil }
    let members = (cluster.gangs.members[key] ?? []).sorted().compactMap(cluster.placedPod)
    let staying = members.map(\.uid).filter { uid in
      guard let other = cluster.gangs.preemptors[uid], other != preemptor.uid else { return true }
      return cluster.nominatedNode(of: other) == nil
    }
    let isPreemptible = members.allSatisfy { member in
      member.priority < preemptor.priority
        && !preemptor.affinity.contains {
          $0.matches(member, namespaceLabels: cluster.namespaceLabels)
        }
    }
    gangs[key] = Gang(
      members: members, staying: Set(staying), surplus: staying.count - minimum,
      isPreemptible: isPreemptible)
    return gangs[key]
  }
}
