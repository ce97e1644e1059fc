import JSONDocument

/// Required affinity and anti-affinity between pods, with the pods of each domain counted once.
final class AffinityFilter {
  private static let unattracted = [Obstacle("node(s) didn't match pod affinity rules")]
  private static let avoided = [
    Obstacle("node(s) didn't match pod anti-affinity rules", mayYield: true)
  ]
  private static let repelled = [
    Obstacle("node(s) didn't satisfy existing pods anti-affinity rules", mayYield: true)
  ]

  private let pod: SchedulingPod
  private let namespaceLabels: [String: JSONObject]
  /// For each affinity term, the pods that match all affinity terms.
  private let wanted: [DomainCounts]
  /// The sum of all counts in `wanted`.
  private let wantedTotal: Int
  /// For each anti-affinity term, the pods that match it.
  private let unwanted: [DomainCounts]
  /// For each of `barredKeys`, the anti-affinity terms of other pods that match this one.
  private let barred: [DomainCounts]
  private let barredKeys: [String]
  /// Where no pod matches yet, the first of a group may go anywhere.
  private let matchesItself: Bool

  /// Nil: nothing to check.
  init?(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    let labels = cluster.namespaceLabels
    let matches = cluster.pods.antiAffinity.matches(of: pod, namespaceLabels: labels)
    guard
      !pod.affinity.isEmpty || !pod.antiAffinity.isEmpty || !matches.isEmpty
        || cluster.hasNominations
    else { return nil }
    func count(_ terms: [PodAffinityTerm], by key: String) -> DomainCounts {
      var counts = DomainCounts(cluster.nodes.topology(key))
      cluster.forEachPod(matching: terms) { slot, count in counts.add(count, at: slot) }
      return counts
    }
    wanted = pod.affinity.map { count(pod.affinity, by: $0.topologyKey) }
    wantedTotal = wanted.reduce(0) { $0 + $1.values.reduce(0, +) }
    unwanted = pod.antiAffinity.map { count([$0], by: $0.topologyKey) }
    barredKeys = Array(Set(matches.map(\.topologyKey)))
    barred = barredKeys.map { key in
      var counts = DomainCounts(cluster.nodes.topology(key))
      for match in matches where match.topologyKey == key {
        for (slot, count) in match.counts { counts.add(count, at: slot) }
      }
      return counts
    }
    self.pod = pod
    namespaceLabels = labels
    matchesItself = pod.affinity.allSatisfy { $0.matches(pod, namespaceLabels: labels) }
  }

  /// - Parameters:
  ///   - gone: Pods on the node that do not count.
  ///   - nominees: Pods nominated for the node. They can repel the pod, but never attract it.
  func obstacles(
    _ node: SchedulingNode, without gone: [SchedulingPod], with nominees: [SchedulingPod]
  ) -> [Obstacle] {
    if !wanted.isEmpty {
      let lost = gone.count { other in pod.affinity.allSatisfy { matches($0, other) } }
      let isFirst = matchesItself && wantedTotal == lost * wanted.count
      for counts in wanted {
        guard let count = counts[node.slot], count > lost || isFirst else {
          return Self.unattracted
        }
      }
    }
    for index in unwanted.indices {
      guard let count = unwanted[index][node.slot] else { continue }
      let isMatch = { (other: SchedulingPod) in self.matches(self.pod.antiAffinity[index], other) }
      if count > gone.count(where: isMatch) || nominees.contains(where: isMatch) {
        return Self.avoided
      }
    }
    for index in barred.indices {
      guard let count = barred[index][node.slot], count > 0 else { continue }
      let lost = gone.lazy.flatMap(\.antiAffinity).count {
        $0.topologyKey == barredKeys[index] && matches($0, pod)
      }
      if count > lost { return Self.repelled }
    }
    for nominee in nominees {
      for term in nominee.antiAffinity
      where node.labels[term.topologyKey] != nil && matches(term, pod) {
        return Self.repelled
      }
    }
    return []
  }

  private func matches(_ term: PodAffinityTerm, _ other: SchedulingPod) -> Bool {
    term.matches(other, namespaceLabels: namespaceLabels)
  }
}
