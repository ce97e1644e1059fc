import JSONDocument
import KubernetesClient
import KubernetesCore
import TestSupport
import Testing

@testable import Scheduler

/// The placement of gangs that a greedy order misses.
@Suite struct GangSearchTests {
  private static let zone: String = SpreadConstraint.zone
  private static let hostname: String = SpreadConstraint.hostname

  private static func term(_ kind: String, app: String, key: String) -> JSONValue {
    let term: JSONValue = [
      "labelSelector": ["matchLabels": ["app": .string(app)]], "topologyKey": .string(key),
    ]
    var affinity: JSONValue = [:]
    affinity[kind] = ["requiredDuringSchedulingIgnoredDuringExecution": [term]]
    return affinity
  }

  private static func run(_ members: [JSONValue], needed: Int, in cluster: inout ClusterSnapshot)
    -> (placements: [GangTrial.Placement]?, trial: GangTrial, steps: Int)
  {
    var trial = GangTrial(
      group: ObjectKey(namespace: "n", name: "g"), members: members.map { SchedulingPod($0) },
      needed: needed, in: &cluster)
    var steps = 0
    while true {
      steps += 1
      switch trial.advance(in: &cluster) {
      case .fits(let placements): return (placements, trial, steps)
      case .doesNotFit: return (nil, trial, steps)
      case nil: break
      }
    }
  }

  @Test(arguments: ["n0", "n1"], [false, true])
  func onlyOneMemberHasANodeSelector(node: String, preempts: Bool) {
    var world = GangWorld(nodes: 2)
    for index in 0..<2 where preempts {
      world.put("low\(index)", pod("low\(index)", cpu: "4", on: "n\(index)"))
    }
    world.group("g", 2)
    world.members("g", [3], spec: ["priority": 10])
    let selector: JSONValue = ["kubernetes.io/hostname": .string(node)]
    world.members("g", [3], from: 1, spec: ["priority": 10, "nodeSelector": selector])
    world.run()
    for victim in world.victims { world.put(victim, nil) }
    world.run(after: 20)
    world.run(after: 1_000)
    #expect(world.bound == ["g0", "g1"])
    #expect(world.pods["g1"].map { CoreV1.Pod($0).spec.nodeName } == node)
  }

  // MARK: Brute force

  private static func randomMember(_ name: String, _ random: inout SplitMix64) -> JSONValue {
    var spec: JSONValue = ["priority": 10, "schedulingGroup": ["podGroupName": "g"]]
    let apps = ["x", "y"]
    for _ in 0..<random.next(below: 3) {
      let (app, key) = (random.pick(apps), random.pick([zone, hostname]))
      switch random.next(below: 7) {
      case 0: spec["nodeSelector"] = ScheduleTests.zone("z\(random.next(below: 2))")
      case 1:
        spec["nodeSelector"] = ["kubernetes.io/hostname": .string("n\(random.next(below: 3))")]
      case 2: spec["tolerations"] = [["operator": "Exists"]]
      case 3: spec["container"] = ["name": "c", "ports": [["hostPort": 80]]]
      case 4: spec["affinity"] = term("podAffinity", app: app, key: key)
      case 5: spec["affinity"] = term("podAntiAffinity", app: app, key: key)
      default:
        let constraint: JSONValue = [
          "maxSkew": 1, "topologyKey": .string(key), "whenUnsatisfiable": "DoNotSchedule",
          "labelSelector": ["matchLabels": ["app": .string(app)]],
        ]
        spec["topologySpreadConstraints"] = [constraint]
      }
    }
    return pod(
      name, cpu: "\(1 + random.next(below: 3))", labels: ["app": .string(random.pick(apps))],
      spec: spec)
  }

  private static func fits(_ pod: SchedulingPod, on name: String, _ cluster: ClusterSnapshot)
    -> Bool
  {
    guard let node = cluster.nodes[name] else { return false }
    var filters = PodFilters(pod, cluster)
    return filters.obstacles(node, NodeEligibility(of: pod, for: node), nominees: []).isEmpty
  }

  /// Tries every subset of the members in every order on every node.
  private static func bruteForce(
    _ members: [SchedulingPod], needed: Int, _ cluster: inout ClusterSnapshot,
    placed: Set<String> = [], failed: inout Set<Set<String>>
  ) -> Bool {
    guard needed > 0 else { return true }
    guard failed.insert(placed).inserted else { return false }
    for pod in members {
      for node in cluster.existing.map(\.name) where fits(pod, on: node, cluster) {
        cluster.add(pod.placed(on: node))
        defer { cluster.remove(pod.uid) }
        if bruteForce(
          members.filter { $0.uid != pod.uid }, needed: needed - 1, &cluster,
          placed: placed.union(["\(pod.uid) \(node)"]), failed: &failed)
        {
          return true
        }
      }
    }
    return false
  }

  /// With `preempts`, pods of a lower priority fill the nodes, and brute force runs without them.
  @Test(arguments: [false, true]) func agreesWithBruteForce(preempts: Bool) {
    var (feasible, searched) = (0, 0)
    for seed in UInt64(0)..<600 {
      var random = SplitMix64(seed: seed)
      let nodes = (0..<3 + random.next(below: 2)).map { index in
        node(
          "n\(index)", cpu: "\(2 + random.next(below: 4))",
          labels: ScheduleTests.zone("z\(random.next(below: 2))"),
          taints: random.next(below: 6) == 0 ? ScheduleTests.gpu : [])
      }
      var members: [JSONValue] = []
      for index in 0..<2 + random.next(below: 4) {
        var member = Self.randomMember("g\(index)", &random)
        if let twin = members.last, random.next(below: 3) == 0 {
          member["spec"] = twin["spec"]
          member.set(twin.at("metadata", "labels"), at: "metadata", "labels")
        }
        members.append(member)
      }
      let needed = max(2, members.count - random.next(below: 3) / 2)
      var cluster = ClusterSnapshot(nodes: nodes)
      var failed: Set<Set<String>> = []
      let expected = Self.bruteForce(
        members.map { SchedulingPod($0) }, needed: needed, &cluster, failed: &failed)
      for index in 0..<(preempts ? 2 * nodes.count : 0) {
        cluster.add(SchedulingPod(pod("low\(index)", cpu: "1", on: "n\(index / 2)")))
      }
      let before = cluster.existing.map { Set($0.pods.keys) }
      let (placements, trial, steps) = Self.run(members, needed: needed, in: &cluster)
      #expect((placements != nil) == expected && !trial.hitSearchLimit, "seed \(seed)")
      #expect(cluster.existing.map { Set($0.pods.keys) } == before, "seed \(seed)")
      guard let placements else { continue }
      feasible += 1
      if steps > 2 * members.count + 2 { searched += 1 }
      #expect(Set(placements.map(\.pod.uid)).count == needed, "seed \(seed)")
      for placement in placements {
        for victim in placement.victims ?? [] { cluster.remove(victim.uid) }
        #expect(Self.fits(placement.pod, on: placement.node, cluster), "seed \(seed)")
        cluster.add(placement.pod.placed(on: placement.node))
      }
    }
    // The cases cover both results, and gangs that the first greedy pass misses.
    #expect((150...500).contains(feasible) && searched >= 10, "\(feasible), \(searched)")
  }

  // MARK: Large gangs

  @Test(arguments: [20, 200]) func selectedNodesAreLeftToTheirMembers(size: Int) {
    var cluster = ClusterSnapshot(
      nodes: (0..<size).map { node("n\($0)", labels: ScheduleTests.zone("z\($0 % 2)")) })
    let members = (0..<size).map { index in
      index < size / 2
        ? pod("a\(index)", cpu: "3")
        : pod("b\(index)", cpu: "3", spec: ["nodeSelector": ScheduleTests.zone("z0")])
    }
    let result = Self.run(members, needed: size, in: &cluster)
    #expect(result.placements?.count == size && result.steps < 3 * size)
  }

  @Test func aGangFindsTheOnlyZoneThatHoldsIt() {
    let nodes = (0..<4 * 31 + 32).map {
      node("n\(1_000 + $0)", labels: ScheduleTests.zone("z\(min($0 / 31, 4))"))
    }
    var cluster = ClusterSnapshot(nodes: nodes)
    let spec: JSONValue = ["affinity": Self.term("podAffinity", app: "x", key: Self.zone)]
    let members = (0..<32).map { pod("g\($0)", cpu: "3", labels: ["app": "x"], spec: spec) }
    let placements = Self.run(members, needed: 32, in: &cluster).placements
    #expect(placements?.map(\.node).min() == "n1124")
  }

  @Test func equalMembersThatDoNotFitNeedNoSearch() {
    var cluster = ClusterSnapshot(nodes: (0..<50).map { node("n\($0)") })
    let members = (0..<51).map {
      pod(
        "g\($0)", cpu: "3", labels: ["batch.kubernetes.io/job-completion-index": .string("\($0)")])
    }
    let result = Self.run(members, needed: 51, in: &cluster)
    #expect(result.placements == nil && result.steps < 60)
  }

  /// Thirteen different pods for twelve nodes: proving that takes 12! placements.
  @Test func theSearchIsBounded() {
    var world = GangWorld(nodes: 12)
    world.group("g", 13)
    for index in 0..<13 {
      let spec: JSONValue = ["schedulingGroup": ["podGroupName": "g"]]
      world.put("g\(index)", pod("g\(index)", cpu: "\(3_000 + index)m", spec: spec))
    }
    var steps = 0
    while world.step() { steps += 1 }
    #expect(steps < 10_000 && world.heldCount == 0)
    #expect(world.condition("g").hasSuffix("The search for another placement reached its limit."))
  }
}
