import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import Scheduler

/// The indexed, cached and sampled search against `ReferenceScheduler`.
@Suite struct NodeSearchTests {
  private struct Generator {
    var random: SplitMix64

    mutating func chance(_ outOf: Int) -> Bool { random.next(below: outOf) == 0 }
    mutating func nodeName() -> String { "n\(random.next(below: 7))" }

    mutating func key() -> JSONValue {
      .string(random.pick([SpreadConstraint.hostname, SpreadConstraint.zone, "rack"]))
    }

    mutating func selector() -> JSONValue {
      json(
        random.pick([
          #"{"matchLabels":{"app":"a"}}"#, #"{"matchLabels":{"app":"b","tier":"x"}}"#, "{}", "null",
          #"{"matchExpressions":[{"key":"app","operator":"In","values":["a","c","a"]}]}"#,
          #"{"matchExpressions":[{"key":"app","operator":"NotIn","values":["a"]}]}"#,
          #"{"matchExpressions":[{"key":"tier","operator":"Exists"}]}"#,
        ]))
    }

    mutating func term() -> JSONValue {
      var term: JSONValue = ["labelSelector": selector(), "topologyKey": key()]
      if chance(4) { term["namespaces"] = ["n", "m"] }
      if chance(4) { term["namespaceSelector"] = ["matchLabels": ["team": "t"]] }
      return term
    }

    mutating func node(_ name: String) -> JSONValue {
      var labels: JSONValue = [:]
      if !chance(5) { labels[SpreadConstraint.zone] = .string("z\(random.next(below: 3))") }
      if !chance(3) { labels["rack"] = .string("r\(random.next(below: 2))") }
      let taints: JSONValue = chance(6) ? ScheduleTests.gpu : []
      return SchedulerTests.node(name, labels: labels, taints: taints)
    }

    mutating func pod(_ name: String, on node: String?) -> JSONValue {
      var spec: JSONValue = [:]
      for kind in ["podAffinity", "podAntiAffinity"] {
        if chance(5) {
          let terms: JSONValue = chance(3) ? [term(), term()] : [term()]
          spec.set(terms, at: "affinity", kind, "requiredDuringSchedulingIgnoredDuringExecution")
        }
        if chance(4) {
          let terms: JSONValue = [
            ["weight": .int(random.pick([1, 40])), "podAffinityTerm": term()]
          ]
          spec.set(terms, at: "affinity", kind, "preferredDuringSchedulingIgnoredDuringExecution")
        }
      }
      var spread: [JSONValue] = []
      for _ in 0..<random.pick([0, 0, 1, 2]) {
        var constraint: JSONValue = ["labelSelector": selector(), "topologyKey": key()]
        constraint["maxSkew"] = .int(random.pick([1, 1, 2]))
        if chance(3) { constraint["whenUnsatisfiable"] = "ScheduleAnyway" }
        if chance(4) { constraint["minDomains"] = 3 }
        if chance(3) { constraint["nodeAffinityPolicy"] = "Ignore" }
        if chance(3) { constraint["nodeTaintsPolicy"] = "Honor" }
        spread.append(constraint)
      }
      spec["topologySpreadConstraints"] = .array(spread)
      if chance(5) { spec["nodeSelector"] = ["rack": "r0"] }
      if chance(3) { spec["tolerations"] = [["operator": "Exists"]] }
      var pod = SchedulerTests.pod(
        name, cpu: random.pick(["100m", "1"]), on: node, labels: labels(),
        owner: random.pick([nil, "one", "two"]), spec: spec)
      // An owner's pods are all in its namespace.
      if pod.meta.controller == nil, chance(2) { pod.set("m", at: "metadata", "namespace") }
      return pod
    }

    mutating func labels() -> JSONValue {
      var labels: JSONValue = ["app": .string(random.pick(["a", "a", "b", "c"]))]
      if chance(2) { labels["tier"] = "x" }
      return labels
    }

    mutating func change(
      _ cluster: inout ClusterSnapshot, _ reference: inout ReferenceScheduler, step: Int
    ) {
      let (name, uid) = (nodeName(), random.pick(reference.placed.keys.sorted() + ["none"]))
      switch random.next(below: 14) {
      case 0...2:
        reference.nodes[name] = node(name)
        cluster.setNode(reference.nodes[name] ?? .null)
      case 3:
        reference.nodes[name] = nil
        cluster.removeNode(name)
      case 4, 5:
        reference.placed[uid] = nil
        cluster.remove(uid)
      case 6:
        guard var object = reference.placed[uid]?.object else { return }
        if chance(2) { object.set(labels(), at: "metadata", "labels") }
        if chance(2) { object.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
        reference.placed[uid] = SchedulingPod(object)
        cluster.add(SchedulingPod(object))
      case 7:
        reference.namespaceLabels[random.pick(["n", "m"])] = chance(2) ? ["team": "t"] : [:]
        cluster.namespaceLabels = reference.namespaceLabels
      case 8:
        let nominee = SchedulingPod(pod("nominee\(step % 2)", on: name))
        reference.nominated[nominee.uid] = nominee
        cluster.nominate(nominee, on: name)
      default:
        let added = SchedulingPod(pod("p\(step)", on: name))
        reference.placed[added.uid] = added
        cluster.add(added)
      }
    }
  }

  @Test(arguments: UInt64(0)..<24) func agreesWithTheReference(seed: UInt64) {
    var generator = Generator(random: SplitMix64(seed: seed))
    var (cluster, reference) = (ClusterSnapshot(), ReferenceScheduler())
    for step in 0..<80 {
      generator.change(&cluster, &reference, step: step)
      let pod = SchedulingPod(generator.pod("new", on: nil))
      let comment: Comment = "step \(step): \(pod.object.text)"
      let decision = cluster.schedule(pod)
      var filters = PodFilters(pod, cluster)
      let feasible = cluster.existing.filter { node in
        let nominees = cluster.nominees(on: node.name, against: pod)
        return filters.obstacles(node, NodeEligibility(of: pod, for: node), nominees: nominees)
          .isEmpty
      }
      let names = reference.nodes.keys.sorted().filter { reference.fits(pod, on: $0) }
      #expect(feasible.map(\.name) == names, comment)
      #expect(decision.node.map(names.contains) ?? names.isEmpty, comment)
      let spread = SpreadScore.scores(pod, nodes: feasible, cluster: cluster)
      #expect(spread == reference.spreadScores(pod, on: names), comment)
      let affinity = NodeScores.podAffinity(pod, nodes: feasible, cluster: cluster)
      #expect(affinity ?? names.map { _ in 0 } == reference.affinityScores(pod, on: names), comment)

      // Preemption checks a node without some of its pods.
      for var node in cluster.existing where NodeEligibility(of: pod, for: node).isEligible {
        let gone = node.pods.keys.sorted().filter { _ in generator.chance(2) }
        let nominees = cluster.nominees(on: node.name, against: pod)
        let victims = gone.compactMap { node.remove($0) }
        for nominee in nominees { node.add(nominee) }
        let fits = filters.conflicts(on: node, without: victims, with: nominees).isEmpty
        #expect(fits == reference.fits(pod, on: node.name, without: Set(gone)), comment)
      }
    }
  }

  /// Zones are contiguous by name, so a sample in name order would lie in one zone.
  private static func largeCluster() -> ClusterSnapshot {
    ClusterSnapshot(
      nodes: (0..<450).map { node("n\(1_000 + $0)", labels: ScheduleTests.zone("z\($0 / 150)")) })
  }

  @Test func samplesCoverAllZonesAndNodes() {
    var cluster = Self.largeCluster()
    var zones: [JSONValue?: Int] = [:]
    for number in 0..<270 {
      let pod = SchedulingPod(pod("p\(number)", owner: "rs\(number / 9)"))
      let name = cluster.schedule(pod).node ?? ""
      cluster.add(pod.placed(on: name))
      zones.adjust(cluster.nodes[name]?.labels[SpreadConstraint.zone], by: 1)
      // Each owner's nine pods are spread evenly.
      if number % 9 == 8 { #expect(Set(zones.values) == [(number + 1) / 3]) }
    }
    #expect(cluster.existing.allSatisfy { $0.pods.count <= 1 })
  }

  @Test func samplingFindsTheOnlyFeasibleNode() {
    var cluster = Self.largeCluster()
    for name in ["n1449", "n1000", "n1225"] {
      _ = cluster.schedule(SchedulingPod(pod("other")))
      let spec: JSONValue = ["nodeSelector": [SpreadConstraint.hostname: .string(name)]]
      #expect(cluster.schedule(SchedulingPod(pod("p", spec: spec))).node == name)
    }
    let message = cluster.schedule(SchedulingPod(pod("p", cpu: "5"))).message
    #expect(message == "0/450 nodes are available: 450 Insufficient cpu.")
  }
}
