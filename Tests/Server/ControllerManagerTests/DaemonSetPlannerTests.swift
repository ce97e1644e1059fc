import JSONDocument
import KubernetesClient
import KubernetesCore
import Testing

@testable import ControllerManager

@Suite struct DaemonSetPlannerTests {
  let now = Timestamp(microseconds: 1_767_225_600_000_000)  // 2026-01-01T00:00:00Z

  static func daemonSet(_ strategy: JSONValue = ["type": "RollingUpdate"], spec: JSONValue = [:])
    -> JSONValue
  {
    [
      "metadata": [
        "name": "log", "namespace": "n", "uid": "ds", "generation": 2,
        "annotations": ["deprecated.daemonset.template.generation": "7"],
      ],
      "spec": [
        "selector": ["matchLabels": ["app": "log"]], "updateStrategy": strategy,
        "template": ["metadata": ["labels": ["app": "log"]], "spec": spec],
      ],
    ]
  }

  static func node(_ name: String, labels: JSONValue = [:], taints: JSONValue = []) -> JSONValue {
    ["metadata": ["name": .string(name), "labels": labels], "spec": ["taints": taints]]
  }

  func pod(
    _ name: String, on node: String, hash: String = "new", ready: Bool = true,
    phase: String = "Running", deleted: Bool = false
  ) -> JSONValue {
    var pod: JSONValue = [
      "metadata": [
        "name": .string(name), "uid": .string(name), "creationTimestamp": "2025-12-31T00:00:00Z",
        "labels": ["app": "log", "controller-revision-hash": .string(hash)],
      ],
      "spec": ["nodeName": .string(node)], "status": ["phase": .string(phase)],
    ]
    if ready {
      pod.set(
        [["type": "Ready", "status": "True", "lastTransitionTime": "2025-12-31T00:00:00Z"]],
        at: "status", "conditions")
    }
    if deleted { pod.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
    return pod
  }

  func planner(_ daemonSet: JSONValue = daemonSet(), nodes: [JSONValue], pods: [JSONValue])
    -> DaemonSetPlanner
  {
    DaemonSetPlanner(daemonSet: daemonSet, nodes: nodes, pods: pods, hash: "new", now: now)
  }

  @Test(arguments: [
    (Self.daemonSet(), Self.node("a"), DaemonPlacement.Verdict.runs),
    (Self.daemonSet(spec: ["nodeSelector": ["disk": "ssd"]]), Self.node("a"), .leaves),
    (
      Self.daemonSet(spec: ["nodeSelector": ["disk": "ssd"]]),
      Self.node("a", labels: ["disk": "ssd"]), .runs
    ),
    (Self.daemonSet(), Self.node("a", taints: [["key": "k", "effect": "NoSchedule"]]), .stays),
    (Self.daemonSet(), Self.node("a", taints: [["key": "k", "effect": "NoExecute"]]), .leaves),
    (
      Self.daemonSet(),
      Self.node(
        "a", taints: [["key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule"]]), .runs
    ),
  ])
  func whereItRuns(daemonSet: JSONValue, node: JSONValue, verdict: DaemonPlacement.Verdict) {
    #expect(DaemonPlacement(daemonSet).verdict(on: node) == verdict)
  }

  @Test func eachNodeHasOne() {
    let plan = planner(
      nodes: ["a", "b", "c", "d"].map { Self.node($0) },
      pods: [
        pod("a1", on: "a"), pod("a2", on: "a"), pod("c1", on: "c", ready: false, phase: "Failed"),
        pod("d1", on: "d", deleted: true), pod("e1", on: "e"),
      ]
    ).plan()
    #expect(plan.create == ["b"])
    #expect(plan.delete.map(\.meta.name) == ["a2", "c1"])
    #expect(plan.failed.map(\.meta.name) == ["c1"])
  }

  @Test func oldPodsGoAsFarAsOthersServe() {
    let nodes = ["a", "b", "c"].map { Self.node($0) }
    func names(_ pods: [JSONValue], _ strategy: JSONValue = ["type": "RollingUpdate"]) -> [String] {
      planner(Self.daemonSet(strategy), nodes: nodes, pods: pods).plan().delete.map(\.meta.name)
    }
    let old = ["a", "b", "c"].map { pod($0, on: $0, hash: "old") }
    #expect(names(old) == ["a"])
    #expect(names(old, ["type": "OnDelete"]) == [])
    #expect(
      names(old, ["type": "RollingUpdate", "rollingUpdate": ["maxUnavailable": "50%"]])
        == ["a", "b"])
    #expect(names([pod("a", on: "a", ready: false)] + old.dropFirst()) == [])
    // An unavailable old pod is replaced at once, and counts against maxUnavailable.
    #expect(names([old[0], old[1], pod("c", on: "c", hash: "old", ready: false)]) == ["c"])
  }

  @Test func aNodeThatRefusesPodsHoldsNoUpdateUp() {
    let nodes = ["a", "b", "c"].map { Self.node($0) }
    let refused = pod("a", on: "a", ready: false, phase: "Failed")
    let pods = [refused, pod("b", on: "b", hash: "old"), pod("c", on: "c", hash: "old")]
    func plan(_ budget: JSONValue, _ pods: [JSONValue]) -> DaemonSetPlanner.Plan {
      planner(
        Self.daemonSet(["type": "RollingUpdate", "rollingUpdate": budget]), nodes: nodes, pods: pods
      ).plan()
    }
    // It counts as unavailable.
    #expect(plan(["maxUnavailable": 1], pods).delete == [refused])
    let two = plan(["maxUnavailable": 2], pods)
    #expect(two.delete.map(\.meta.name) == ["a", "b"] && two.failed == [refused])
    let surge = plan(["maxSurge": 1, "maxUnavailable": 0], pods)
    #expect(surge.delete == [refused] && surge.create == ["b"])
    // An old one that fails is deleted once.
    let old = pod("a", on: "a", hash: "old", ready: false, phase: "Failed")
    #expect(
      plan(["maxUnavailable": 1], [old] + pods.dropFirst()).delete.map(\.meta.name) == ["a"])
  }

  @Test func onlyNodesThatTakePodsCountInAnUpdate() {
    let nodes = [Self.node("a"), Self.node("t", taints: [["key": "k", "effect": "NoSchedule"]])]
    let surging = Self.daemonSet(["rollingUpdate": ["maxSurge": 1, "maxUnavailable": 0]])
    let (old, misplaced) = (pod("a", on: "a", hash: "old"), pod("t", on: "t", hash: "old"))
    let held = pod("held", on: "a", ready: false, phase: "Failed", deleted: true)
    let cases: [(daemonSet: JSONValue, pods: [JSONValue], expected: [String])] = [
      (Self.daemonSet(), [old, pod("x", on: "gone", deleted: true)], ["-a"]),
      (Self.daemonSet(), [held], ["+a"]),
      (surging, [pod("a", on: "a"), pod("x", on: "gone", hash: "old")], []),
      (surging, [pod("a", on: "a", ready: false), misplaced], []),
      (surging, [pod("a", on: "a"), misplaced], ["-t"]),
      (surging, [pod("a", on: "a", hash: "old", ready: false), pod("b", on: "a", hash: "mid")], ["-a"]),
    ]
    for (daemonSet, pods, expected) in cases {
      let plan = planner(daemonSet, nodes: nodes, pods: pods).plan()
      #expect(plan.create.map { "+\($0)" } + plan.delete.map { "-\($0.meta.name)" } == expected)
    }
  }

  @Test func aDaemonToleratesAnUnreachableNodeForEver() {
    let toleration: JSONValue = [
      "key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute",
      "tolerationSeconds": 60,
    ]
    let daemonSet = Self.daemonSet(spec: ["tolerations": [toleration]])
    let pod = CoreV1.Pod(DaemonPlacement.template(of: daemonSet, node: "a", hash: "new"))
    #expect(pod.spec.tolerations.map(\.tolerationSeconds) == Array(repeating: nil, count: 6))
  }

  /// As when somebody deletes a revision and makes another of the same template.
  @Test func anotherHashReplacesNoPodOfTheSameTemplate() {
    let nodes = ["a", "b"].map { Self.node($0) }
    func names(generation: String) -> [String] {
      let pods = ["a", "b"].map { name in
        var pod = pod(name, on: name, hash: "old")
        pod.set(.string(generation), at: "metadata", "labels", "pod-template-generation")
        return pod
      }
      return planner(nodes: nodes, pods: pods).plan().delete.map(\.meta.name)
    }
    #expect(names(generation: "7") == [])
    #expect(names(generation: "6") == ["a"])
  }

  @Test func newPodsComeFirstWhereTheyMaySurge() {
    let strategy: JSONValue = [
      "type": "RollingUpdate", "rollingUpdate": ["maxSurge": 1, "maxUnavailable": 0],
    ]
    let nodes = ["a", "b"].map { Self.node($0) }
    let old = ["a", "b"].map { pod("old-\($0)", on: $0, hash: "old") }
    let first = planner(Self.daemonSet(strategy), nodes: nodes, pods: old).plan()
    #expect(first.create == ["a"] && first.delete.isEmpty)
    let waiting = planner(
      Self.daemonSet(strategy), nodes: nodes, pods: old + [pod("new-a", on: "a", ready: false)])
    #expect(waiting.plan().isEmpty)
    let next = planner(Self.daemonSet(strategy), nodes: nodes, pods: old + [pod("new-a", on: "a")])
    #expect(next.plan().delete.map(\.meta.name) == ["old-a"])
  }

  @Test func podsAreMadeForTheirNode() {
    let template = DaemonPlacement.template(of: Self.daemonSet(), node: "a", hash: "new")
    let made = PodOwnerKind.daemonSet.pod(of: Self.daemonSet(), template: template, name: "log-x")
    #expect(DaemonPlacement.node(of: made) == "a")
    #expect(made.meta.label("controller-revision-hash") == "new")
    #expect(made.meta.label("pod-template-generation") == "7")
    #expect(made.at("spec", "tolerations")?.arrayValue?.count == 6)
  }

  @Test func theStatusCounts() throws {
    let status = try #require(
      planner(
        nodes: [
          Self.node("a"), Self.node("b"),
          Self.node("c", taints: [["key": "k", "effect": "NoSchedule"]]),
        ], pods: [pod("a", on: "a", hash: "old"), pod("c", on: "c")]
      ).status())
    #expect(
      status == [
        "currentNumberScheduled": 1, "numberMisscheduled": 1, "desiredNumberScheduled": 2,
        "numberReady": 1, "numberAvailable": 1, "numberUnavailable": 1, "observedGeneration": 2,
      ])
  }

  @Test func failingPodsAreReplacedEverLater() {
    var failed = FailedPods()
    let place = FailedPods.Place(owner: "ds/1", name: "a")
    #expect(failed.pause(place, now: 0) == nil)
    #expect(failed.pause(place, now: 400) == 600)
    #expect(failed.pause(place, now: 1_000) == nil)
    #expect(failed.pause(place, now: 1_000) == 2_000)
    #expect(failed.pause(.init(owner: "ds/2", name: "a"), now: 1_000) == nil)
  }
}
