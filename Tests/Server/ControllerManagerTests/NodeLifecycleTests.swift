import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct NodeLifecycleTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  func node(ready: String?, taints: [JSONValue] = [], unschedulable: Bool = false) -> JSONValue {
    var node: JSONValue = ["metadata": ["name": "a"], "spec": [:], "status": [:]]
    if let ready {
      node.set(
        [["type": "Ready", "status": .string(ready), "lastHeartbeatTime": "t"]], at: "status",
        "conditions")
    }
    if !taints.isEmpty { node.set(.array(taints), at: "spec", "taints") }
    if unschedulable { node.set(true, at: "spec", "unschedulable") }
    return node
  }

  func lease(_ time: String) -> JSONValue { ["spec": ["renewTime": .string(time)]] }

  @Test func onlySilenceCountsNotTheNodesClock() {
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    let node = node(ready: "True")
    let looks: [(renewed: String, now: Int64)] = [
      ("1999", 0), ("1999", 40_000), ("1999", 40_001), ("1998", 40_002), ("1998", 80_000),
    ]
    let silent = looks.map { look in
      planner.isSilent(node, lease: lease(look.renewed), now: look.now)
    }
    #expect(silent == [false, false, true, false, false])
  }

  @Test func aSilentNodesConditionsAreUnknown() throws {
    let status = try #require(
      NodeLifecyclePlanner.silentStatus(node(ready: "True"), now: "now"))
    let ready = Conditions.find("Ready", in: status)
    #expect(ready?["status"] == "Unknown")
    #expect(ready?["reason"] == "NodeStatusUnknown")
    #expect(ready?["message"] == "Kubelet stopped posting node status.")
    #expect(Conditions.find("DiskPressure", in: status)?["reason"] == "NodeStatusNeverUpdated")
    var again = node(ready: "True")
    again["status"] = status
    #expect(NodeLifecyclePlanner.silentStatus(again, now: "later") == nil)
  }

  func keys(_ taints: [JSONValue]?) -> [String]? {
    taints?.map { "\($0["key"]?.stringValue ?? ""):\($0["effect"]?.stringValue ?? "")" }
  }

  @Test func taintsFollowTheConditions() {
    let own: JSONValue = ["key": "mine", "effect": "NoSchedule"]
    #expect(NodeLifecyclePlanner.taints(node(ready: "True", taints: [own]), now: "t") == nil)
    #expect(
      keys(NodeLifecyclePlanner.taints(node(ready: "Unknown", taints: [own]), now: "t"))
        == [
          "mine:NoSchedule", "node.kubernetes.io/unreachable:NoSchedule",
          "node.kubernetes.io/unreachable:NoExecute",
        ])
    #expect(
      keys(NodeLifecyclePlanner.taints(node(ready: "False"), now: "t"))
        == ["node.kubernetes.io/not-ready:NoSchedule", "node.kubernetes.io/not-ready:NoExecute"])
    let tainted = node(
      ready: "True",
      taints: [["key": "node.kubernetes.io/not-ready", "effect": "NoExecute"], own])
    #expect(keys(NodeLifecyclePlanner.taints(tainted, now: "t")) == ["mine:NoSchedule"])
    #expect(
      keys(NodeLifecyclePlanner.taints(node(ready: "True", unschedulable: true), now: "t"))
        == ["node.kubernetes.io/unschedulable:NoSchedule"])
  }

  @Test(arguments: [("MemoryPressure", "memory-pressure"), ("DiskPressure", "disk-pressure")])
  func pressureTaintsTheNode(condition: String, key: String) {
    var node = node(ready: nil)
    node.set(
      [["type": "Ready", "status": "True"], ["type": .string(condition), "status": "True"]],
      at: "status", "conditions")
    let taints = NodeLifecyclePlanner.taints(node, now: "t")
    #expect(keys(taints) == ["node.kubernetes.io/\(key):NoSchedule"])
    #expect(NodeLifecyclePlanner.taints(self.node(ready: "True", taints: taints ?? []), now: "t") == [])
  }

  @Test func nodesHaveTheirOldLabelsToo() {
    var node = node(ready: "True")
    #expect(NodeLifecyclePlanner.missingLabels(node).isEmpty)
    node.set(
      [
        "kubernetes.io/os": "linux", "kubernetes.io/arch": "arm64",
        "beta.kubernetes.io/arch": "amd64",
      ], at: "metadata", "labels")
    #expect(
      NodeLifecyclePlanner.missingLabels(node) == [
        "beta.kubernetes.io/os": "linux", "beta.kubernetes.io/arch": "arm64",
      ])
  }

  struct Zone: CustomTestStringConvertible {
    var testDescription: String
    var working: Int
    var failing: Int
    /// Nodes of another zone that work.
    var elsewhere = 0
    var disruption: ZoneHealth.Disruption
  }

  static let zones: [Zone] = [
    Zone(testDescription: "one of two", working: 1, failing: 1, disruption: .minor),
    Zone(testDescription: "two of three", working: 1, failing: 2, disruption: .minor),
    Zone(testDescription: "three of five", working: 2, failing: 3, disruption: .partial),
    Zone(testDescription: "three of six", working: 3, failing: 3, disruption: .minor),
    Zone(
      testDescription: "most of a large zone", working: 11, failing: 40,
      disruption: .partialInLargeZone),
    Zone(testDescription: "the only one", working: 0, failing: 1, disruption: .full),
    Zone(testDescription: "a whole zone", working: 0, failing: 5, elsewhere: 1, disruption: .minor),
  ]

  @Test(arguments: zones) func howManyFailTogether(zone: Zone) {
    func node(_ name: String, in zone: String) -> JSONValue {
      [
        "metadata": [
          "name": .string(name), "labels": ["topology.kubernetes.io/zone": .string(zone)],
        ]
      ]
    }
    var health = ZoneHealth()
    for number in 0..<zone.working + zone.failing {
      // What was thought of a node before does not count.
      health.set(node("\(number)", in: "x"), isWorking: true)
      health.set(node("\(number)", in: "a"), isWorking: number < zone.working)
    }
    for number in 0..<zone.elsewhere { health.set(node("b\(number)", in: "b"), isWorking: true) }
    health.set(node("gone", in: "a"), isWorking: true)
    health.forget("gone")
    #expect(health.disruption(of: node("0", in: "a")) == zone.disruption)
  }

  @Test func podsStayWhereTooManyNodesFail() {
    func effects(_ taints: [JSONValue], evicts: Bool) -> [String]? {
      NodeLifecyclePlanner.taints(
        node(ready: "Unknown", taints: taints), evicts: evicts, now: "t"
      )?.compactMap { $0["effect"]?.stringValue }
    }
    let key: JSONValue = "node.kubernetes.io/unreachable"
    let schedules: JSONValue = ["key": key, "effect": "NoSchedule"]
    let executes: JSONValue = ["key": key, "effect": "NoExecute", "timeAdded": "s"]
    #expect(effects([], evicts: false) == ["NoSchedule"])
    #expect(effects([schedules, executes], evicts: false) == ["NoSchedule"])
    #expect(effects([schedules, executes], evicts: true) == nil)
    #expect(effects([schedules], evicts: true) == ["NoSchedule", "NoExecute"])
  }

  /// All fall silent at once: whoever is looked at first must not be taken for the only one.
  @Test func aClusterThatIsSilentKeepsItsPods() {
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    let nodes = ["a", "b"].map { name in
      var node = node(ready: "True")
      node.set(.string(name), at: "metadata", "name")
      return node
    }
    for now in [Int64(0), 40_001] {
      for node in nodes { _ = planner.isSilent(node, lease: nil, now: now) }
      #expect(planner.disruption(of: nodes[0]) == (now == 0 ? .minor : .full))
    }
    _ = planner.isSilent(nodes[1], lease: lease("new"), now: 40_002)
    #expect(planner.disruption(of: nodes[0]) == .minor)
  }

  @Test(arguments: [(true, false, true), (true, true, false), (false, false, false)])
  func anImportedNodeIsSilentUntilItsHostRenewsALease(
    distrusts: Bool, hasLease: Bool, isSilent: Bool
  ) {
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    planner.distrustsImportedStatus = distrusts
    var node = node(ready: "True")
    let heartbeat = CoreV1.Node(node).lastHeartbeat
    node.meta.annotations[CoreV1.Node.importedHeartbeatAnnotation] = heartbeat
    #expect(planner.isSilent(node, lease: hasLease ? lease("new") : nil, now: 0) == isSilent)
  }

  func pod(_ tolerations: JSONValue) -> JSONValue {
    ["metadata": ["name": "p"], "spec": ["tolerations": tolerations]]
  }

  @Test func podsLeaveWhenTheirTolerationEnds() {
    let taint: JSONValue = [
      "key": "node.kubernetes.io/unreachable", "effect": "NoExecute",
      "timeAdded": "2025-12-31T23:59:00Z",
    ]
    func eviction(_ tolerations: JSONValue) -> NodeLifecyclePlanner.Eviction {
      NodeLifecyclePlanner.eviction(of: pod(tolerations), taints: [taint], now: now)
    }
    func tolerates(_ seconds: Int64?) -> JSONValue {
      var toleration: JSONValue = [
        "key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute",
      ]
      if let seconds { toleration["tolerationSeconds"] = .int(seconds) }
      return [toleration]
    }
    #expect(eviction([]) == .now)
    #expect(eviction(tolerates(nil)) == .stays)
    #expect(eviction(tolerates(300)) == .later(milliseconds: 240_000))
    #expect(eviction(tolerates(60)) == .now)
    #expect(eviction(tolerates(60)).postponed(byMilliseconds: 7) == .later(milliseconds: 7))
    #expect(eviction(tolerates(60)).postponed(byMilliseconds: 0) == .now)
    #expect(eviction(tolerates(nil)).postponed(byMilliseconds: 7) == .stays)
    var finished = pod([])
    finished.set("Succeeded", at: "status", "phase")
    #expect(NodeLifecyclePlanner.eviction(of: finished, taints: [taint], now: now) == .now)
    #expect(
      NodeLifecyclePlanner.eviction(
        of: pod([]), taints: [["key": "x", "effect": "NoSchedule"]], now: now) == .stays)
  }

  @Test func anEvictionIsCalledOffOnce() {
    var planned = PlannedEvictions()
    let pod: JSONValue = ["metadata": ["name": "p", "uid": "u"]]
    let decisions: [NodeLifecyclePlanner.Eviction] = [
      .stays, .later(milliseconds: 9), .later(milliseconds: 5), .stays, .stays,
      .later(milliseconds: 9), .now, .stays,
    ]
    #expect(
      decisions.map { planned.isCalledOff(pod, $0) }
        == [false, false, false, true, false, false, false, false])
  }

  @Test func taintsWithoutATimeCountFromWhenTheyWereSeen() {
    var planner = NodeLifecyclePlanner(gracePeriodMilliseconds: 40_000)
    let taints: [JSONValue] = [
      ["key": "k", "effect": "NoExecute"], ["key": "old", "timeAdded": "2025-12-31T23:59:00Z"],
    ]
    func times(after seconds: Int64, _ taints: [JSONValue]) -> [String?] {
      planner.dated(taints, of: "a", now: now.adding(seconds: seconds)).map {
        $0["timeAdded"]?.stringValue
      }
    }
    #expect(times(after: 0, taints) == ["2026-01-01T00:00:00Z", "2025-12-31T23:59:00Z"])
    #expect(times(after: 5, taints).first == "2026-01-01T00:00:00Z")
    #expect(times(after: 6, []).isEmpty)
    #expect(times(after: 7, taints).first == "2026-01-01T00:00:07Z")
  }

  @Test func podsOfNodesThatAreGoneAreGarbageAfterAQuarantine() {
    func bound(_ name: String, _ node: String?, deleted: Bool = false) -> JSONValue {
      var pod: JSONValue = ["metadata": ["name": .string(name)], "spec": [:]]
      if let node { pod.set(.string(node), at: "spec", "nodeName") }
      if deleted { pod.set("t", at: "metadata", "deletionTimestamp") }
      return pod
    }
    let pods = [
      bound("a", "here"), bound("b", "gone"), bound("c", nil), bound("d", nil, deleted: true),
    ]
    var planner = PodGarbagePlanner()
    let looks: [(nodes: Set<String>, now: Int64)] = [
      (["here"], 0), (["here"], 39_999), (["here"], 40_000), (["here", "gone"], 40_001),
    ]
    let missing = looks.map { planner.missing(pods: pods, nodes: $0.nodes, now: $0.now) }
    #expect(missing == [[], [], ["gone"], []])
    #expect(
      PodGarbagePlanner.garbage(pods: pods, goneNodes: ["gone"]).map(\.pod.meta.name)
        == ["b", "d"])
  }

  @Test func podsThatWereBeingDeletedLeaveANodeOutOfService() {
    let taint: JSONValue = ["key": "node.kubernetes.io/out-of-service", "effect": "NoExecute"]
    #expect(PodGarbagePlanner.outOfService([node(ready: "Unknown", taints: [taint])]) == ["a"])
    #expect(PodGarbagePlanner.outOfService([node(ready: "True", taints: [taint])]).isEmpty)
    #expect(PodGarbagePlanner.outOfService([node(ready: "Unknown")]).isEmpty)
    let stays: JSONValue = ["metadata": ["name": "stays"], "spec": ["nodeName": "a"]]
    let leaves: JSONValue = [
      "metadata": ["name": "leaves", "deletionTimestamp": "t"], "spec": ["nodeName": "a"],
    ]
    let garbage = PodGarbagePlanner.garbage(
      pods: [stays, leaves], goneNodes: [], outOfService: ["a"])
    #expect(garbage.map(\.pod.meta.name) == ["leaves"])
    #expect(garbage.map { PodGarbagePlanner.failure(of: $0, now: "t") } == [["phase": "Failed"]])
  }

  @Test func garbageHasFailedBeforeItGoes() {
    func failure(_ phase: String) -> JSONValue? {
      let pod: JSONValue = ["metadata": ["name": "p"], "status": ["phase": .string(phase)]]
      return PodGarbagePlanner.failure(of: .init(pod: pod, isOrphan: true), now: "t")
    }
    #expect(
      failure("Running") == [
        "phase": "Failed",
        "conditions": [
          [
            "type": "DisruptionTarget", "status": "True", "reason": "DeletionByPodGC",
            "message": "PodGC: node no longer exists", "lastTransitionTime": "t",
          ]
        ],
      ])
    #expect(failure("Succeeded") == nil && failure("Failed") == nil)
  }

  /// Whoever deletes a namespace and then what is in it finds it.
  @Test func aNamespaceIsLeftAsItIsForAMoment() {
    let begun = Timestamp(milliseconds: 1_700_000_000_000)
    let namespace: JSONValue = ["metadata": ["deletionTimestamp": .string(begun.rfc3339())]]
    for (seconds, left) in [(0, 5_000), (3, 2_000), (5, 0), (60, 0)] as [(Int64, Int64)] {
      #expect(
        NamespacePlanner.milliseconds(toLeave: namespace, now: begun.adding(seconds: seconds))
          == left)
    }
  }

  @Test func aNamespacesConditionsTellWhatIsLeft() throws {
    var namespace: JSONValue = ["metadata": ["name": "x"], "status": ["phase": "Terminating"]]
    let remaining = NamespaceController.Remaining(
      counts: ["pods.": 2], finalizers: ["example.com/f": 1])
    let conditions = try #require(
      NamespacePlanner.conditions(of: namespace, remaining: remaining, now: "t"))
    namespace.set(.array(conditions), at: "status", "conditions")
    let status = namespace["status"]
    #expect(
      Conditions.find("NamespaceContentRemaining", in: status)?["message"]
        == "Some resources are remaining: pods. has 2 resource instances")
    #expect(Conditions.isTrue("NamespaceFinalizersRemaining", in: status))
    #expect(!Conditions.isTrue("NamespaceDeletionContentFailure", in: status))
    #expect(
      NamespacePlanner.conditions(of: namespace, remaining: remaining, now: "later") == nil)
    #expect(
      conditions.compactMap { $0["type"]?.stringValue } == [
        "NamespaceDeletionDiscoveryFailure", "NamespaceDeletionGroupVersionParsingFailure",
        "NamespaceDeletionContentFailure", "NamespaceContentRemaining",
        "NamespaceFinalizersRemaining",
      ])
    let unknown = NamespaceController.Remaining(undiscovered: ["x.example.com/v1: gone"])
    #expect(!unknown.isEmpty)
    let failed = try #require(
      NamespacePlanner.conditions(of: namespace, remaining: unknown, now: "t"))
    #expect(
      failed.first?["message"]?.stringValue
        == "Discovery failed for some groups, 1 failing: unable to retrieve the complete list of "
        + "server APIs: x.example.com/v1: gone")
  }

  /// The seconds that nodes may keep Secrets, as the cluster grows and shrinks.
  @Test func largeClustersAskLessOften() {
    var lifetime = SecretLifetime()
    let seconds = [1, 100, 101, 95, 89, 600, 1_500, 5_000, 1_900, 1_700].map { count in
      lifetime.update(nodes: count)
      return lifetime.seconds
    }
    #expect(seconds == [0, 0, 15, 15, 0, 30, 60, 300, 300, 60])
  }
}
