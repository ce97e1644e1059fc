import JSONDocument
import KubernetesClient
import KubernetesCore

/// How well a pod fits the nodes that can take it: upstream's plugins, each from 0 to 100 in whole numbers,
/// with their weights.
enum NodeScores {
  static func total(
    _ pod: SchedulingPod, nodes: [SchedulingNode], cluster: ClusterSnapshot,
    devices: DeviceFilter? = nil
  ) -> [Int64] {
    var totals = nodes.map { leastAllocated(pod, $0) + balanced(pod, $0) }
    func add(_ scores: [Int64]?, weight: Int64) {
      for (position, score) in (scores ?? []).enumerated() { totals[position] += weight * score }
    }
    if let images = ImageScore(pod, cluster: cluster) {
      add(nodes.map(images.score), weight: 1)
    }
    if nodes.contains(where: { !$0.facts.taints.isEmpty }) {
      add(share(nodes.map { untolerated(pod, $0) }).map { 100 - $0 }, weight: 3)
    }
    if !pod.preferredNodeTerms.isEmpty {
      let wishes = nodes.map { node in
        pod.preferredNodeTerms.reduce(0) { $0 + ($1.term.matches(node) ? $1.weight : 0) }
      }
      add(share(wishes), weight: 2)
    }
    add(SpreadScore.scores(pod, nodes: nodes, cluster: cluster), weight: 2)
    add(podAffinity(pod, nodes: nodes, cluster: cluster), weight: 2)
    if let devices { add(share(nodes.map(devices.preference)), weight: 2) }
    return totals
  }

  /// Each as a part of the largest.
  private static func share(_ raw: [Int64]) -> [Int64] {
    guard let high = raw.max(), high > 0 else { return raw }
    return raw.map { 100 * $0 / high }
  }

  static func leastAllocated(_ pod: SchedulingPod, _ node: SchedulingNode) -> Int64 {
    let cpu = free(
      Resources.sum(node.usedForScore.milliCPU, pod.requestsForScore.milliCPU),
      of: node.facts.allocatable.milliCPU)
    let memory = free(
      Resources.sum(node.usedForScore.memory, pod.requestsForScore.memory),
      of: node.facts.allocatable.memory)
    guard let cpu, let memory else { return cpu ?? memory ?? 0 }
    return (cpu + memory) / 2
  }

  /// In hundredths; nil: there is nothing of it at all.
  private static func free(_ used: Int64, of total: Int64) -> Int64? {
    guard total > 0 else { return nil }
    if used > total { return 0 }
    if total < .max / 100 { return (total - max(0, used)) * 100 / total }
    return total.dividingFullWidth((total - max(0, used)).multipliedFullWidth(by: 100)).quotient
  }

  /// Whether the pod makes the use of CPU and of memory more equal, or less.
  static func balanced(_ pod: SchedulingPod, _ node: SchedulingNode) -> Int64 {
    if pod.requests.milliCPU == 0, pod.requests.memory == 0 { return 0 }
    let (wanted, used, total) = (pod.requests, node.used, node.facts.allocatable)
    func balance(_ usedCPU: Int64, _ usedMemory: Int64) -> Int64 {
      guard total.milliCPU > 0, total.memory > 0 else { return 100 }
      let cpu = max(0, min(1, Double(usedCPU) / Double(total.milliCPU)))
      let memory = max(0, min(1, Double(usedMemory) / Double(total.memory)))
      return Int64((1 - abs((cpu - memory) / 2)) * 100)
    }
    let after = balance(
      Resources.sum(used.milliCPU, wanted.milliCPU), Resources.sum(used.memory, wanted.memory))
    return 50 + (50 + after - balance(used.milliCPU, used.memory)) / 2
  }

  private static func untolerated(_ pod: SchedulingPod, _ node: SchedulingNode) -> Int64 {
    Int64(node.facts.taints.count { $0["effect"] == "PreferNoSchedule" && !pod.tolerates($0) })
  }

  /// Nil: no preference involves the pod.
  static func podAffinity(
    _ pod: SchedulingPod, nodes: [SchedulingNode], cluster: ClusterSnapshot
  ) -> [Int64]? {
    // The pods that are there have their preferences too.
    let matches = cluster.pods.preferences.matches(
      of: pod, namespaceLabels: cluster.namespaceLabels)
    guard !matches.isEmpty || !pod.preferredAffinity.isEmpty else { return nil }
    var sums = nodes.map { _ in 0 }
    for key in Set(matches.map(\.topologyKey) + pod.preferredAffinity.map(\.term.topologyKey)) {
      var weights = DomainCounts(cluster.nodes.topology(key))
      for (weight, term) in pod.preferredAffinity where term.topologyKey == key {
        cluster.forEachPod(matching: [term]) { weights.add(Int(weight) * $1, at: $0) }
      }
      for match in matches where match.topologyKey == key {
        for (slot, count) in match.counts { weights.add(match.weight * count, at: slot) }
      }
      for index in nodes.indices { sums[index] += weights[nodes[index].slot] ?? 0 }
    }
    guard let low = sums.min(), let high = sums.max(), high > low else {
      return sums.map { _ in 0 }
    }
    return sums.map { Int64(100 * (Double($0 - low) / Double(high - low))) }
  }
}
