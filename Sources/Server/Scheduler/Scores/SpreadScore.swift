import Foundation
import JSONDocument
import KubernetesCore

/// How evenly pods are spread if one more goes to a node. Pure; the figures are upstream's.
enum SpreadScore {
  /// Nil: the pod is not to be spread.
  static func scores(
    _ pod: SchedulingPod, nodes: [SchedulingNode], cluster: ClusterSnapshot
  ) -> [Int64]? {
    let isOwn = !pod.spread.isEmpty
    let constraints =
      isOwn
      ? pod.spread.filter { !$0.isHard }
      : cluster.defaultGroup(of: pod).map(SpreadConstraint.defaults) ?? []
    guard !constraints.isEmpty else { return nil }
    let topologies = constraints.map { cluster.nodes.topology($0.topologyKey) }
    // Explicit constraints ignore the nodes that lack one of their labels.
    func isJudged(_ slot: Int) -> Bool { !isOwn || topologies.allSatisfy { $0.domains[slot] >= 0 } }
    let slots = nodes.map(\.slot)
    let judged = slots.map(isJudged)
    let eligibility = cluster.nodes.eligibility(for: pod)
    var loads = slots.map { _ in 0.0 }
    for (constraint, topology) in zip(constraints, topologies) {
      var counts = DomainCounts(topology)
      constraint.forEachPod(in: pod.key.namespace, of: cluster) { slot, count in
        if isJudged(slot), constraint.admits(eligibility[slot]) { counts.add(count, at: slot) }
      }
      // The nodes without the label form one more domain.
      var isSeen = Array(repeating: false, count: topology.domainCount + 1)
      var domains = 0
      let isByNode = constraint.topologyKey == SpreadConstraint.hostname
      for (slot, isJudged) in zip(slots, judged) where isJudged {
        if isByNode || !isSeen[topology.domains[slot] + 1] { domains += 1 }
        isSeen[topology.domains[slot] + 1] = true
      }
      // Of few domains each weighs less.
      let weight = log(Double(domains) + 2)
      for (position, slot) in slots.enumerated() where judged[position] {
        guard let count = counts[slot] else { continue }
        loads[position] += Double(count) * weight + Double(constraint.maxSkew - 1)
      }
    }
    let whole = loads.map { Int64($0.rounded()) }
    let considered = zip(whole, judged).filter(\.1).map(\.0)
    let (low, high) = (considered.min() ?? 0, considered.max() ?? 0)
    return zip(whole, judged).map { load, isJudged in
      if !isJudged { return 0 }
      return high == 0 ? 100 : 100 * (high + low - load) / high
    }
  }
}

extension ClusterSnapshot {
  /// The pods among which one is spread that says nothing itself: those of its owner, or else of its
  /// services.
  func defaultGroup(of pod: SchedulingPod) -> SpreadConstraint.Group? {
    if let owner = pod.ownerUID { return .owned(uid: owner) }
    var requirements: Set<LabelSelector.Requirement> = []
    for selector in services[pod.key.namespace]?.values ?? [:].values
    where selector.matches(pod.labels) {
      requirements.formUnion(selector.requirements)
    }
    return requirements.isEmpty
      ? nil : .selected(LabelSelector(requirements: Array(requirements)))
  }
}
