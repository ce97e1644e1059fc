import JSONDocument

/// Required topology spread, with the pods of each domain counted once for a pod.
struct SpreadFilter {
  private struct Counted {
    var constraint: SpreadConstraint
    var counts: [String: Int64] = [:]
    var minimum: Int64 = 0
    var countsItself: Bool
  }

  private let pod: SchedulingPod
  private var counted: [Counted]

  /// Nil: there is nothing that the pod requires.
  init?(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    self.pod = pod
    counted = pod.spread.filter(\.isHard).map {
      Counted(constraint: $0, countsItself: $0.includes(pod))
    }
    guard !counted.isEmpty else { return nil }
    // A node without one of the labels counts for none of the constraints.
    for node in cluster.existing where counted.allSatisfy({ $0.constraint.domain(node) != nil }) {
      for position in counted.indices {
        let constraint = counted[position].constraint
        guard constraint.admits(node, for: pod), let domain = constraint.domain(node) else {
          continue
        }
        counted[position].counts[domain, default: 0] += constraint.count(on: node, for: pod)
      }
    }
    for position in counted.indices {
      let (constraint, counts) = (counted[position].constraint, counted[position].counts)
      // Too few domains: each missing one counts as an empty one.
      counted[position].minimum =
        counts.count < constraint.minDomains ? 0 : counts.values.min() ?? 0
    }
  }

  /// - Parameter gone: pods that have left the node already.
  func obstacle(_ node: SchedulingNode, without gone: [SchedulingPod] = []) -> Obstacle? {
    let isCounted = !gone.isEmpty && counted.allSatisfy { $0.constraint.domain(node) != nil }
    for counted in counted {
      guard let domain = counted.constraint.domain(node) else {
        return Obstacle(
          "node(s) didn't match pod topology spread constraints (missing required label)")
      }
      var (count, minimum) = (counted.counts[domain] ?? 0, counted.minimum)
      if isCounted, counted.constraint.admits(node, for: pod) {
        count -= counted.constraint.count(among: gone, for: pod)
        minimum = min(minimum, count)
      }
      let skew = count + (counted.countsItself ? 1 : 0) - minimum
      if skew > counted.constraint.maxSkew {
        return Obstacle("node(s) didn't match pod topology spread constraints", mayYield: true)
      }
    }
    return nil
  }
}
