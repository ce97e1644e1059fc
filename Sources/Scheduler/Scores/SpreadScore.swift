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
    // Who says himself how to spread has only nodes with all of the labels judged.
    func isJudged(_ node: SchedulingNode) -> Bool {
      !isOwn || constraints.allSatisfy { $0.domain(node) != nil }
    }
    let judged = nodes.map(isJudged)
    var loads = nodes.map { _ in 0.0 }
    for constraint in constraints {
      let isByNode = constraint.topologyKey == SpreadConstraint.hostname
      var counts: [String: Int64] = [:]
      if !isByNode {
        for (node, isJudged) in zip(nodes, judged) where isJudged {
          counts[constraint.domain(node) ?? ""] = 0
        }
        for node in cluster.existing
        where counts[constraint.domain(node) ?? ""] != nil && isJudged(node)
          && constraint.admits(node, for: pod)
        {
          counts[constraint.domain(node) ?? "", default: 0] += constraint.count(on: node, for: pod)
        }
      }
      // Of few domains each weighs less.
      let weight = log(Double(isByNode ? judged.count { $0 } : counts.count) + 2)
      for (position, node) in nodes.enumerated() where judged[position] {
        guard let domain = constraint.domain(node) else { continue }
        let count = isByNode ? constraint.count(on: node, for: pod) : counts[domain] ?? 0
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
