import JSONDocument
import KubernetesCore
import Testing

@testable import ControllerManager

/// Random updates, failures and taints, then a good template: the planners keep their budgets
/// throughout, and converge.
@Suite struct RolloutPropertyTests {
  private static let faultyRounds: Int = 40
  private static let rounds: Int = 90

  @Test(arguments: SimulatedPods.seeds) func daemonSet(seed: UInt64) throws {
    var cluster = SimulatedPods(seed: seed)
    let (budget, surges) = (cluster.random.pick([1, 2]), cluster.chance(2))
    let limits: JSONValue = [
      "maxSurge": JSONValue(surges ? budget : 0), "maxUnavailable": JSONValue(surges ? 0 : budget),
    ]
    let daemonSet: JSONValue = ["spec": ["updateStrategy": ["rollingUpdate": limits]]]
    // The effect of each node's taint; empty for none.
    var effects = ["a": "", "b": "", "c": "", "d": ""]
    var version = "v1"
    for round in 0..<Self.rounds {
      let faults = round < Self.faultyRounds
      if !faults { version = "v2" } else if cluster.chance(5) { version = cluster.nextVersion() }
      if faults, cluster.chance(6) {
        let node = cluster.random.pick(["a", "b", "c", "d", "e"])
        effects[node] = cluster.random.pick(["", "", "NoSchedule", "NoExecute", nil])
      }
      let wanted = Set(effects.filter(\.value.isEmpty).keys)
      func served() -> Set<String> {
        wanted.intersection(cluster.pods.filter(\.isAvailable).map(\.node))
      }
      /// Nodes with a second pod beside an available one.
      func surging() -> Int {
        served().count { node in cluster.pods.count { $0.node == node && $0.isActive } > 1 }
      }
      let nodes = effects.map { name, effect -> JSONValue in
        let taints: JSONValue = effect.isEmpty ? [] : [["key": "k", "effect": .string(effect)]]
        return ["metadata": ["name": .string(name)], "spec": ["taints": taints]]
      }
      let before = (served: served().count, surging: surging())
      let plan = DaemonSetPlanner(
        daemonSet: daemonSet, nodes: nodes, pods: cluster.json, hash: version,
        now: SimulatedPods.now
      ).plan()
      for pod in plan.delete { cluster.delete(pod) }
      for node in plan.create { cluster.create(node: node, version: version) }
      try #require(wanted.isSuperset(of: plan.create), "round \(round)")
      try #require(
        served().count >= min(before.served, wanted.count - (surges ? 0 : budget)), "round \(round)"
      )
      try #require(surging() <= max(before.surging, surges ? budget : 0), "round \(round)")
      cluster.step(faults: faults)
    }
    for (node, effect) in effects where effect != "NoSchedule" {
      #expect(
        cluster.pods.filter { $0.node == node }.map(\.version) == (effect.isEmpty ? ["v2"] : []))
    }
  }

  @Test(arguments: SimulatedPods.seeds) func statefulSet(seed: UInt64) throws {
    var cluster = SimulatedPods(seed: seed)
    let isOrdered = cluster.chance(2)
    var set = AppsV1.StatefulSet(["metadata": ["name": "db"]])
    set.spec.podManagementPolicy = isOrdered ? "OrderedReady" : "Parallel"
    var (version, replicas) = (cluster.nextVersion(), 3)
    for round in 0..<Self.rounds {
      let faults = round < Self.faultyRounds
      if !faults { version = "v2" } else if cluster.chance(7) { version = cluster.nextVersion() }
      if faults, cluster.chance(10) { replicas = cluster.random.next(below: 6) }
      if !faults || cluster.chance(10) {
        set.spec.updateStrategy.rollingUpdate.partition = faults ? cluster.random.pick([0, 2]) : 0
      }
      set.spec.replicas = Int64(replicas)
      let wanted = (0..<replicas).map { "db-\($0)" }
      func served() -> [String] {
        wanted.filter { name in cluster.pods.contains { $0.name == name && $0.isAvailable } }
      }
      let before = served()
      let planner = StatefulSetPlanner(
        statefulSet: set.json, pods: cluster.json,
        current: set.status.currentRevision.isEmpty ? version : set.status.currentRevision,
        update: version, now: SimulatedPods.now)
      for step in planner.steps() {
        switch step {
        case .create(let ordinal):
          try #require(!isOrdered || before.starts(with: wanted.prefix(ordinal)), "round \(round)")
          cluster.create(name: "db-\(ordinal)", version: planner.revision(of: ordinal))
        case .delete(let pod, _): cluster.delete(pod)
        }
      }
      try #require(served().count >= min(before.count, replicas - 1), "round \(round)")
      if let status = planner.status() { set.json["status"] = status }
      cluster.step(faults: faults)
    }
    #expect(cluster.pods.map(\.version) == Array(repeating: "v2", count: replicas))
    #expect(set.status.currentRevision == "v2")
  }

  @Test(arguments: SimulatedPods.seeds) func deployment(seed: UInt64) throws {
    var cluster = SimulatedPods(seed: seed)
    let (surge, unavailable) = cluster.random.pick([(1, 0), (0, 1), (2, 1), (1, 2), (3, 0)])
    var replicas = 4
    var walk = DeploymentWalk(
      replicas: replicas,
      strategy: [
        "rollingUpdate": ["maxSurge": JSONValue(surge), "maxUnavailable": JSONValue(unavailable)]
      ])
    for round in 0..<Self.rounds {
      let faults = round < Self.faultyRounds
      if round == Self.faultyRounds { walk.setImage("v2") }
      if faults, cluster.chance(5) { walk.setImage(cluster.nextVersion()) }
      // Proportional scaling resizes ReplicaSets whatever their availability, as in Kubernetes.
      let isScaled = faults && cluster.chance(12)
      if isScaled {
        replicas = cluster.random.next(below: 7)
        walk.edit(JSONValue(replicas), "replicas")
      }
      Self.reconcileReplicaSets(&walk, &cluster)
      let before = cluster.availableCount
      _ = walk.step()
      Self.reconcileReplicaSets(&walk, &cluster)
      try #require(walk.sizes.reduce(0, +) <= replicas + surge, "round \(round)")
      try #require(
        isScaled || cluster.availableCount >= min(before, replicas - unavailable), "round \(round)")
      cluster.step(faults: faults)
    }
    #expect(
      cluster.pods.filter(\.isActive).map(\.version) == Array(repeating: "v2", count: replicas))
    #expect(walk.condition("Progressing")?["reason"] == "NewReplicaSetAvailable")
  }

  /// Gives each ReplicaSet its pods, deleting unready ones first, and its status.
  private static func reconcileReplicaSets(
    _ walk: inout DeploymentWalk, _ cluster: inout SimulatedPods
  ) {
    for (index, size) in walk.sizes.enumerated() {
      let version = AppsV1.ReplicaSet(walk.replicaSets[index]).spec.template.spec.containers[0]
        .image
      let active = cluster.pods.filter { $0.version == version && $0.isActive }
      let ranked = active.filter(\.isReady) + active.filter { !$0.isReady }
      for pod in ranked.dropFirst(Int(size)) { cluster.delete(pod.json) }
      for _ in 0..<max(0, Int(size) - active.count) { cluster.create(version: version) }
      let ready = JSONValue(ranked.prefix(Int(size)).count(where: \.isReady))
      walk.replicaSets[index]["status"] = [
        "replicas": .int(size), "readyReplicas": ready, "availableReplicas": ready,
      ]
    }
  }
}
