import JSONDocument

/// Required topology spread, with the pods of each domain counted once for a pod.
final class SpreadFilter {
  private struct Counted {
    var counts: DomainCounts
    /// The global minimum: the lowest count of an eligible domain.
    var minimum: Int
    /// The global minimum after one domain with the lowest count has grown without bound.
    var nextMinimum: Int
    /// By how much a domain may exceed the minimum before the pod is added.
    var tolerance: Int
  }

  private static let unlabeled = [
    Obstacle("node(s) didn't match pod topology spread constraints (missing required label)")
  ]
  private static let skewed = [
    Obstacle("node(s) didn't match pod topology spread constraints", mayYield: true)
  ]

  private let namespace: String
  private let constraints: [SpreadConstraint]
  private let counted: [Counted]

  /// Nil: there is nothing that the pod requires.
  init?(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    namespace = pod.key.namespace
    constraints = pod.spread.filter(\.isHard)
    guard !constraints.isEmpty else { return nil }
    let topologies = constraints.map { cluster.nodes.topology($0.topologyKey) }
    let eligibility = cluster.nodes.eligibility(for: pod)
    // A node without one of the labels counts for none of the constraints.
    var isLabeled = Array(repeating: true, count: eligibility.count)
    for topology in topologies {
      for (slot, domain) in topology.domains.enumerated() where domain < 0 {
        isLabeled[slot] = false
      }
    }
    counted = zip(constraints, topologies).map { constraint, topology in
      var counts = DomainCounts(topology)
      constraint.forEachPod(in: pod.key.namespace, of: cluster) { slot, count in
        if isLabeled[slot], constraint.admits(eligibility[slot]) { counts.add(count, at: slot) }
      }
      var isEligible = Array(repeating: false, count: topology.domainCount)
      for (slot, domain) in topology.domains.enumerated()
      where isLabeled[slot] && constraint.admits(eligibility[slot]) {
        isEligible[domain] = true
      }
      var (domains, minimum, next) = (0, Int.max, Int.max)
      for (count, isEligible) in zip(counts.values, isEligible) where isEligible {
        domains += 1
        next = min(next, max(minimum, count))
        minimum = min(minimum, count)
      }
      // Too few domains: each missing one counts as an empty one.
      if domains < max(1, constraint.minDomains) { (minimum, next) = (0, 0) }
      return Counted(
        counts: counts, minimum: minimum, nextMinimum: next,
        tolerance: Int(clamping: constraint.maxSkew) - (constraint.includes(pod) ? 1 : 0))
    }
  }

  /// Checks a node for which the pod is eligible.
  ///
  /// - Parameters:
  ///   - gone: Pods on the node that do not count.
  ///   - nominees: Pods nominated for the node. The pod must fit with and without them.
  func obstacles(at slot: Int, without gone: [SchedulingPod], with nominees: [SchedulingPod])
    -> [Obstacle]
  {
    for index in counted.indices {
      guard let before = counted[index].counts[slot] else { return Self.unlabeled }
      var count = before
      var minimum = counted[index].minimum
      if !gone.isEmpty || !nominees.isEmpty {
        // Skew never falls when the node's own domain grows, so one check covers both cases.
        count += constraints[index].count(among: nominees, in: namespace)
        count -= constraints[index].count(among: gone, in: namespace)
        minimum = min(count, before == minimum ? counted[index].nextMinimum : minimum)
      }
      if count - minimum > counted[index].tolerance { return Self.skewed }
    }
    return []
  }
}
