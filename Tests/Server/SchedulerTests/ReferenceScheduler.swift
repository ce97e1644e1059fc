import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore

@testable import Scheduler

/// The topology rules of kube-scheduler, evaluated over all pods with no index or cache.
struct ReferenceScheduler {
  var nodes: [String: JSONValue] = [:]
  var placed: [String: SchedulingPod] = [:]
  var nominated: [String: SchedulingPod] = [:]
  var namespaceLabels: [String: JSONObject] = [:]

  private var pods: [SchedulingPod] { placed.values.filter { nodes[$0.nodeName] != nil } }

  private func domain(_ node: String, _ key: String) -> String? {
    nodes[node]?.meta.labelObject?[key]?.stringValue
  }

  private func share(_ left: String, _ right: String, _ key: String) -> Bool {
    domain(left, key) != nil && domain(left, key) == domain(right, key)
  }

  private func matches(_ term: PodAffinityTerm, _ pod: SchedulingPod) -> Bool {
    term.matches(pod, namespaceLabels: namespaceLabels)
  }

  private func isSelected(_ node: String, by pod: SchedulingPod) -> Bool {
    pod.nodeSelector.allSatisfy { domain(node, $0.0) == $0.1.stringValue }
  }

  private func isTolerated(_ node: String, by pod: SchedulingPod) -> Bool {
    (nodes[node]?.at("spec", "taints")?.arrayValue ?? []).allSatisfy(pod.tolerates)
  }

  /// Whether the pod passes all filters both with and without the pods nominated for the node.
  func fits(_ pod: SchedulingPod, on node: String, without gone: Set<String> = []) -> Bool {
    let others = pods.filter { !gone.contains($0.uid) }
    let nominees = nominated.values.filter { $0.nodeName == node }
    return fits(pod, on: node, among: others) && fits(pod, on: node, among: others + nominees)
  }

  private func fits(_ pod: SchedulingPod, on node: String, among pods: [SchedulingPod]) -> Bool {
    guard isSelected(node, by: pod), isTolerated(node, by: pod) else { return false }
    let used = pods.filter { $0.nodeName == node }.reduce(0) { $0 + $1.requests.milliCPU }
    guard used + pod.requests.milliCPU <= 4_000 else { return false }
    for other in pods {
      func repels(_ term: PodAffinityTerm, _ target: SchedulingPod) -> Bool {
        matches(term, target) && share(node, other.nodeName, term.topologyKey)
      }
      if pod.antiAffinity.contains(where: { repels($0, other) }) { return false }
      if other.antiAffinity.contains(where: { repels($0, pod) }) { return false }
    }
    let peers = pods.filter { other in pod.affinity.allSatisfy { matches($0, other) } }
    let isFirst = pod.affinity.allSatisfy { term in
      matches(term, pod) && !peers.contains { domain($0.nodeName, term.topologyKey) != nil }
    }
    for key in pod.affinity.map(\.topologyKey) {
      guard domain(node, key) != nil,
        isFirst || peers.contains(where: { share(node, $0.nodeName, key) })
      else { return false }
    }
    let hard = pod.spread.filter(\.isHard)
    return hard.allSatisfy { constraint in
      guard let own = domain(node, constraint.topologyKey) else { return false }
      let counts = counts(constraint, for: pod, needing: hard, among: pods)
      let minimum = counts.count < constraint.minDomains ? 0 : counts.values.min() ?? 0
      return (counts[own] ?? 0) + (constraint.includes(pod) ? 1 : 0) - minimum <= constraint.maxSkew
    }
  }

  private func counts(
    _ constraint: SpreadConstraint, for pod: SchedulingPod, needing all: [SpreadConstraint],
    among pods: [SchedulingPod]
  ) -> [String: Int] {
    var counts: [String: Int] = [:]
    for node in nodes.keys where all.allSatisfy({ domain(node, $0.topologyKey) != nil }) {
      guard !constraint.honorsAffinity || isSelected(node, by: pod),
        !constraint.honorsTaints || isTolerated(node, by: pod),
        let domain = domain(node, constraint.topologyKey)
      else { continue }
      counts[domain, default: 0] += constraint.count(
        among: pods.filter { $0.nodeName == node }, in: pod.key.namespace)
    }
    return counts
  }

  func spreadScores(_ pod: SchedulingPod, on names: [String]) -> [Int64]? {
    let soft = pod.spread.filter { !$0.isHard }
    let defaults = pod.ownerUID.map { SpreadConstraint.defaults(for: .owned(uid: $0)) } ?? []
    let constraints = pod.spread.isEmpty ? defaults : soft
    guard !constraints.isEmpty else { return nil }
    let judged = names.filter { node in soft.allSatisfy { domain(node, $0.topologyKey) != nil } }
    var loads = Dictionary(uniqueKeysWithValues: judged.map { ($0, 0.0) })
    for constraint in constraints {
      let counts = counts(constraint, for: pod, needing: soft, among: pods)
      let weight = log(Double(Set(judged.map { domain($0, constraint.topologyKey) }).count + 2))
      for node in judged {
        guard let domain = domain(node, constraint.topologyKey) else { continue }
        loads[node]? += Double(counts[domain] ?? 0) * weight + Double(constraint.maxSkew - 1)
      }
    }
    let whole = loads.mapValues { Int64($0.rounded()) }
    let (low, high) = (whole.values.min() ?? 0, whole.values.max() ?? 0)
    return names.map { whole[$0].map { high == 0 ? 100 : 100 * (high + low - $0) / high } ?? 0 }
  }

  func affinityScores(_ pod: SchedulingPod, on names: [String]) -> [Int64] {
    let sums = names.map { node -> Int64 in
      var sum: Int64 = 0
      for other in pods {
        let theirs = other.preferredAffinity + other.affinity.map { (weight: 1, term: $0) }
        let terms =
          pod.preferredAffinity.filter { matches($0.term, other) }
          + theirs.filter { matches($0.term, pod) }
        for (weight, term) in terms where share(node, other.nodeName, term.topologyKey) {
          sum += weight
        }
      }
      return sum
    }
    let (low, high) = (sums.min() ?? 0, sums.max() ?? 0)
    return sums.map { high == low ? 0 : Int64(100 * (Double($0 - low) / Double(high - low))) }
  }
}
