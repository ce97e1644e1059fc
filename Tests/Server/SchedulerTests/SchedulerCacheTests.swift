import JSONDocument
import KubernetesCore
import Testing

@testable import Scheduler

@Suite struct SchedulerCacheTests {
  /// The first slot of each slot's domain, which does not depend on the numbering.
  private func partition(_ topology: Topology) -> [Int?] {
    topology.domains.map { $0 < 0 ? nil : topology.domains.firstIndex(of: $0) }
  }

  @Test func updatedCachesEqualComputedOnes() {
    let zone = SpreadConstraint.zone
    let pod = SchedulingPod(["spec": ["nodeSelector": JSONValue(strings: [zone: "z1"])]])
    var (cached, plain) = (NodeTable(), NodeTable())
    var seed: UInt64 = 1
    func next(_ bound: UInt64) -> UInt64 {
      seed = seed &* 6_364_136_223_846_793_005 &+ 1_442_695_040_888_963_407
      return (seed >> 33) % bound
    }
    for _ in 0..<200 {
      cached.prepare(for: pod, topologyKeys: [zone])
      let name = "n\(next(9))"
      if next(4) == 0 {
        cached.removeNode(name)
        plain.removeNode(name)
      } else {
        let labels = JSONValue(strings: next(5) == 0 ? [:] : [zone: "z\(next(4))"])
        let facts = NodeFacts(
          name: name,
          ["metadata": ["labels": labels], "spec": ["unschedulable": .bool(next(3) == 0)]])
        _ = cached.set(facts)
        _ = plain.set(facts)
      }
      #expect(partition(cached.topology(zone)) == partition(plain.topology(zone)))
      #expect(cached.topology(zone).domainCount <= 4)
      let eligible = cached.eligibility(for: pod).map(\.isEligible)
      let expected = plain.eligibility(for: pod).map(\.isEligible)
      #expect(eligible == expected)
      #expect(cached.samplingOrder == plain.samplingOrder)
    }
  }

  @Test func zonesTakeTurnsInTheSamplingOrder() {
    var table = NodeTable()
    for (index, zone) in ["a", "a", "a", "b", "c", "b"].enumerated() {
      let labels = JSONValue(strings: [SpreadConstraint.zone: zone])
      _ = table.set(NodeFacts(name: "n\(index)", ["metadata": ["labels": labels]]))
    }
    #expect(table.samplingOrder == [0, 3, 4, 1, 5, 2])
  }

  @Test func aSampleGivesTheSamePodAsParsing() {
    func containers(cpu: JSONValue) -> JSONValue {
      [["name": "c", "resources": ["requests": ["cpu": cpu]]]]
    }
    let owner: JSONValue = ["kind": "ReplicaSet", "name": "rs", "uid": "rs", "controller": true]
    let volume: JSONValue = ["name": "v", "ephemeral": [:]]
    let first: JSONValue = [
      "metadata": ["namespace": "n", "name": "a", "uid": "a", "ownerReferences": [owner]],
      "spec": ["containers": containers(cpu: "1"), "volumes": [volume]],
    ]
    var bound = first
    bound.set("b", at: "metadata", "name")
    bound.set("b", at: "metadata", "uid")
    bound.set("node", at: "spec", "nodeName")
    var (deleted, relabeled, resized, resizing, preferred) = (bound, bound, bound, bound, bound)
    deleted.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    relabeled.set(["app": "other"], at: "metadata", "labels")
    resized.set(containers(cpu: "2"), at: "spec", "containers")
    resizing["status"] = ["containerStatuses": containers(cpu: "3")]
    preferred.set(7, at: "spec", "priority")
    for other in [bound, deleted, relabeled, resized, resizing, preferred] {
      var samples = PodSamples()
      for object in [first, other, first] {
        let (read, parsed) = (samples.read(object), SchedulingPod(object))
        #expect(read.occupiesEqually(parsed))
        #expect(read.key == parsed.key && read.uid == parsed.uid)
        #expect(read.claims == parsed.claims && read.priority == parsed.priority)
        #expect(read.object == object)
      }
    }
  }
}
