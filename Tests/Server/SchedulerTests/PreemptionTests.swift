import JSONDocument
import KubernetesClient
import Testing

@testable import Scheduler

@Suite struct PreemptionTests {
  static func pod(
    _ name: String, _ priority: Int64, cpu: String = "2", on node: String? = nil,
    labels: JSONValue = [:], spec: JSONValue = [:]
  ) -> JSONValue {
    var spec = spec
    spec["priority"] = .int(priority)
    return SchedulerTests.pod(name, cpu: cpu, on: node, labels: labels, spec: spec)
  }

  func preemption(
    _ pod: JSONValue, _ pods: [JSONValue], budget: JSONValue? = nil
  ) -> String? {
    var cluster = ClusterSnapshot(nodes: [node("a"), node("b")], pods: pods)
    if let budget { cluster.budgets.set(budget.key, budget) }
    guard case .unschedulable(_, _, let yielding) = cluster.schedule(SchedulingPod(pod)),
      case .found(let preemption) = cluster.preemption(for: SchedulingPod(pod), on: yielding)
    else { return nil }
    return "\(preemption.node): \(preemption.victims.map(\.uid).joined(separator: " "))"
  }

  @Test func theLeastImportantGiveWay() {
    let pods = [
      Self.pod("a1", 5, on: "a"), Self.pod("a2", 1, on: "a"), Self.pod("b1", 5, on: "b"),
      Self.pod("b2", 3, on: "b"),
    ]
    #expect(preemption(Self.pod("p", 10), pods) == "a: a2")
    #expect(preemption(Self.pod("p", 10, cpu: "4"), pods) == "a: a1 a2")
    #expect(preemption(Self.pod("p", 2), pods) == "a: a2")
    #expect(preemption(Self.pod("p", 1), pods) == nil)
    #expect(preemption(Self.pod("p", 10, cpu: "5"), pods) == nil)
    #expect(preemption(Self.pod("p", 10, spec: ["preemptionPolicy": "Never"]), pods) == nil)
    #expect(preemption(Self.pod("p", 10, spec: ["nodeSelector": ["x": "y"]]), pods) == nil)
  }

  @Test func disruptionBudgetsAreKeptWhereTheyCanBe() {
    func budget(allowed: Int64, disrupted: JSONValue = [:]) -> JSONValue {
      [
        "metadata": ["name": "b", "namespace": "n"],
        "spec": ["selector": ["matchLabels": ["app": "db"]]],
        "status": ["disruptionsAllowed": .int(allowed), "disruptedPods": disrupted],
      ]
    }
    func labelled(_ pod: JSONValue) -> JSONValue {
      var pod = pod
      pod.set("db", at: "metadata", "labels", "app")
      return pod
    }
    var pods = [
      labelled(Self.pod("a1", 1, on: "a")), Self.pod("a2", 5, on: "a"),
      Self.pod("b1", 6, on: "b"), Self.pod("b2", 7, on: "b"),
    ]
    let new = Self.pod("p", 10)
    #expect(preemption(new, pods) == "a: a1")
    #expect(preemption(new, pods, budget: budget(allowed: 1)) == "a: a1")
    // More important pods go before a budget is broken.
    #expect(preemption(new, pods, budget: budget(allowed: 0)) == "a: a2")
    // One whose eviction is counted already breaks nothing.
    #expect(
      preemption(new, pods, budget: budget(allowed: 0, disrupted: ["a1": "2026-01-01T00:00:00Z"]))
        == "a: a1")
    // Where nothing else helps the budget is broken, on the node where that is done least.
    pods = pods.map(labelled)
    #expect(preemption(new, pods, budget: budget(allowed: 0)) == "a: a1")
    #expect(preemption(Self.pod("p", 10, cpu: "4"), pods, budget: budget(allowed: 1)) == "a: a1 a2")
  }

  @Test func neighboursThatAreNotBorneGiveWay() {
    let pods = [Self.pod("a1", 5, cpu: "1", on: "a"), Self.pod("b1", 3, cpu: "1", on: "b")]
    #expect(preemption(Self.pod("p", 10, cpu: "1", spec: Self.apart), pods) == "b: b1")
  }

  struct Neighbours: Sendable {
    var pods: [JSONValue]
    var spec: JSONValue = [:]
    var expected: String?
  }

  /// Not two pods on one node.
  private static let apart: JSONValue = [
    "affinity": [
      "podAntiAffinity": [
        "requiredDuringSchedulingIgnoredDuringExecution": [
          ["labelSelector": [:], "topologyKey": "kubernetes.io/hostname"]
        ]
      ]
    ]
  ]
  private static let nearDatabase: JSONValue = [
    "affinity": [
      "podAffinity": [
        "requiredDuringSchedulingIgnoredDuringExecution": [
          [
            "labelSelector": ["matchLabels": ["app": "db"]],
            "topologyKey": "kubernetes.io/hostname",
          ]
        ]
      ]
    ]
  ]
  private static let spread: JSONValue = [
    "topologySpreadConstraints": [
      [
        "maxSkew": 1, "topologyKey": "kubernetes.io/hostname",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": ["matchExpressions": [["key": "app", "operator": "DoesNotExist"]]],
      ]
    ]
  ]

  /// The cluster is counted once, and who could go is taken off it.
  @Test(arguments: [
    Neighbours(
      pods: [
        pod("a1", 1, cpu: "1", on: "a", spec: apart), pod("b1", 20, cpu: "1", on: "b", spec: apart),
      ], expected: "a: a1"),
    Neighbours(
      pods: [
        pod("a1", 20, cpu: "1", on: "a", spec: apart),
        pod("b1", 20, cpu: "1", on: "b", spec: apart),
      ], expected: nil),
    Neighbours(
      pods: [
        pod("a1", 1, cpu: "1", on: "a"), pod("a2", 2, cpu: "1", on: "a"),
        pod("b1", 20, cpu: "4", on: "b", labels: ["app": "db"]),
      ], spec: spread, expected: "a: a2 a1"),
    Neighbours(
      pods: [
        pod("a1", 20, on: "a", labels: ["app": "db"]), pod("a2", 2, on: "a"),
        pod("b1", 20, cpu: "4", on: "b"),
      ], spec: nearDatabase, expected: "a: a2"),
    // Who is to be near may not be among those that could go.
    Neighbours(
      pods: [
        pod("a1", 3, on: "a", labels: ["app": "db"]), pod("a2", 2, on: "a"),
        pod("b1", 20, cpu: "4", on: "b"),
      ], spec: nearDatabase, expected: nil),
  ]) func neighboursAreCounted(neighbours: Neighbours) {
    let new = Self.pod("p", 10, cpu: "1", spec: neighbours.spec)
    #expect(preemption(new, neighbours.pods) == neighbours.expected)
  }

  struct Refusal: Sendable {
    var pod: JSONValue
    var pods: [JSONValue] = []
    var message: String
  }

  /// What is said where nobody gives way, after the reasons of the nodes.
  @Test(arguments: [
    Refusal(
      pod: pod("p", 0, cpu: "9"),
      message: "0/2 nodes are available: 2 Preemption is not helpful for scheduling."),
    Refusal(
      pod: pod("p", 0, cpu: "3"), pods: [pod("a1", 0, on: "a"), pod("b1", 5, cpu: "9", on: "b")],
      message: "0/2 nodes are available: 2 No preemption victims found for incoming pod."),
    Refusal(
      pod: pod("p", 3, cpu: "3", spec: ["nodeSelector": ["kubernetes.io/hostname": "a"]]),
      pods: [pod("a1", 5, on: "a"), pod("a2", 1, cpu: "1", on: "a"), pod("b1", 1, on: "b")],
      message: "0/2 nodes are available: 1 Insufficient cpu, 1 Preemption is not helpful for "
        + "scheduling."),
    Refusal(
      pod: pod("p", 9, cpu: "3", spec: ["preemptionPolicy": "Never"]),
      pods: [pod("a1", 1, on: "a"), pod("b1", 1, on: "b")],
      message: "not eligible due to preemptionPolicy=Never."),
  ]) func messagesTellWhyNobodyGivesWay(refusal: Refusal) {
    var state = SchedulerState()
    for name in ["a", "b"] { state.nodeChanged(name, node(name)) }
    for pod in refusal.pods { state.podChanged(nil, pod, revision: 1, now: 0) }
    state.podChanged(nil, refusal.pod, revision: 2, now: 0)
    let message = state.next(now: 0)?.message ?? ""
    #expect(message.hasSuffix(" no new claims to deallocate, preemption: \(refusal.message)"))
  }

  @Test func theRoomIsKept() {
    var state = SchedulerState()
    state.nodeChanged("a", node("a"))
    let low = Self.pod("low", 1, cpu: "4", on: "a")
    state.podChanged(nil, low, revision: 1, now: 0)
    state.podChanged(nil, Self.pod("high", 9, cpu: "4"), revision: 2, now: 0)
    let attempt = state.next(now: 0)
    #expect(attempt?.preemption?.victims.map(\.uid) == ["low"])
    // While the victim leaves, nobody else is asked to.
    var leaving = low
    leaving.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp")
    state.podChanged(low, leaving, revision: 3, now: 0)
    state.podChanged(nil, Self.pod("other", 5, cpu: "4"), revision: 4, now: 0)
    state.podChanged(leaving, nil, revision: 5, now: 100)
    // One of lower priority that comes first finds no room.
    #expect(
      state.next(now: 100)?.decision
        == .unschedulable(nodes: 1, reasons: ["Insufficient cpu": 1], yielding: ["a"]))
    #expect(state.next(now: 2_000)?.decision == .place(node: "a"))
    #expect(!state.cluster.hasNominations)
  }

  @Test func roomThatOthersTookIsKeptNoMore() {
    func nominated(_ name: String) -> JSONValue {
      var pod = Self.pod(name, 5)
      pod.set("a", at: "status", "nominatedNodeName")
      return pod
    }
    var state = SchedulerState()
    state.nodeChanged("a", node("a"))
    state.podChanged(nil, Self.pod("high", 9, on: "a"), revision: 1, now: 0)
    state.podChanged(nil, nominated("m1"), revision: 2, now: 0)
    state.podChanged(nil, nominated("m2"), revision: 3, now: 0)
    // There is room for one: the first gives way to the second, not both to one another.
    let first = state.next(now: 0)
    #expect(first?.pod.uid == "m1")
    #expect(first?.losesNomination == true)
    // Its object still names the node, which is no new nomination.
    var changed = nominated("m1")
    changed.set("x", at: "status", "message")
    state.podChanged(nominated("m1"), changed, revision: 4, now: 0)
    let second = state.next(now: 0)
    #expect(second?.pod.uid == "m2")
    #expect(second?.decision == .place(node: "a"))
    #expect(!state.cluster.hasNominations)
  }
}
