import JSONDocument

/// Required affinity and anti-affinity between pods, computed once for a pod over all nodes.
struct AffinityFilter {
  private struct Domain: Hashable {
    var key: String
    var value: String
  }

  /// How many pods speak for a domain, or against it.
  private struct Counts {
    /// Those that match all of the pod's affinity terms, by the keys of these.
    var wanted: [Domain: Int] = [:]
    var unwanted: [Domain: Int] = [:]
    /// Those that do not bear the pod.
    var barred: [Domain: Int] = [:]

    mutating func addWishes(
      of pod: SchedulingPod, about other: SchedulingPod, on node: SchedulingNode,
      _ labels: [String: JSONObject]
    ) {
      if pod.affinity.allSatisfy({ $0.matches(other, namespaceLabels: labels) }) {
        for term in pod.affinity { Self.add(term, node, to: &wanted) }
      }
      for term in pod.antiAffinity where term.matches(other, namespaceLabels: labels) {
        Self.add(term, node, to: &unwanted)
      }
    }

    mutating func addRefusals(
      of pod: SchedulingPod, by other: SchedulingPod, on node: SchedulingNode,
      _ labels: [String: JSONObject]
    ) {
      for term in other.antiAffinity where term.matches(pod, namespaceLabels: labels) {
        Self.add(term, node, to: &barred)
      }
    }

    private static func add(
      _ term: PodAffinityTerm, _ node: SchedulingNode, to counts: inout [Domain: Int]
    ) {
      if let domain = AffinityFilter.domain(term.topologyKey, node) {
        counts[domain, default: 0] += 1
      }
    }
  }

  private let pod: SchedulingPod
  private let namespaceLabels: [String: JSONObject]
  private let counts: Counts
  private let wantedTotal: Int
  private let barredKeys: Set<String>
  /// Where no pod matches yet, the first of a group may go anywhere.
  private let matchesItself: Bool

  /// Nil: nothing to check.
  init?(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    guard !pod.affinity.isEmpty || !pod.antiAffinity.isEmpty || !cluster.repelling.isEmpty else {
      return nil
    }
    let labels = cluster.namespaceLabels
    var counts = Counts()
    if !pod.affinity.isEmpty || !pod.antiAffinity.isEmpty {
      for node in cluster.existing {
        for other in node.pods.values { counts.addWishes(of: pod, about: other, on: node, labels) }
      }
    }
    for other in cluster.repelling.values {
      guard let node = cluster.nodes[other.nodeName] else { continue }
      counts.addRefusals(of: pod, by: other, on: node, labels)
    }
    self.pod = pod
    self.counts = counts
    namespaceLabels = labels
    wantedTotal = counts.wanted.values.reduce(0, +)
    barredKeys = Set(counts.barred.keys.map(\.key))
    matchesItself = pod.affinity.allSatisfy { $0.matches(pod, namespaceLabels: labels) }
  }

  private static func domain(_ key: String, _ node: SchedulingNode) -> Domain? {
    node.labels[key]?.stringValue.map { Domain(key: key, value: $0) }
  }

  /// - Parameter gone: pods that have left the node already.
  func obstacle(_ node: SchedulingNode, without gone: [SchedulingPod] = []) -> Obstacle? {
    var lost = Counts()
    for other in gone {
      lost.addWishes(of: pod, about: other, on: node, namespaceLabels)
      lost.addRefusals(of: pod, by: other, on: node, namespaceLabels)
    }
    func isLeft(_ domain: Domain, _ all: [Domain: Int], _ lost: [Domain: Int]) -> Bool {
      (all[domain] ?? 0) > (lost[domain] ?? 0)
    }
    for term in pod.affinity {
      guard let domain = Self.domain(term.topologyKey, node),
        isLeft(domain, counts.wanted, lost.wanted)
          || matchesItself && lost.wanted.values.reduce(0, +) == wantedTotal
      else { return Obstacle("node(s) didn't match pod affinity rules") }
    }
    for term in pod.antiAffinity {
      if let domain = Self.domain(term.topologyKey, node),
        isLeft(domain, counts.unwanted, lost.unwanted)
      {
        return Obstacle("node(s) didn't match pod anti-affinity rules", mayYield: true)
      }
    }
    for key in barredKeys {
      if let domain = Self.domain(key, node), isLeft(domain, counts.barred, lost.barred) {
        return Obstacle(
          "node(s) didn't satisfy existing pods anti-affinity rules", mayYield: true)
      }
    }
    return nil
  }
}
