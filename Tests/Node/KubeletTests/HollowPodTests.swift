import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

struct HollowPodTests {
  struct Case: CustomTestStringConvertible {
    var testDescription: String
    /// A merge patch for a pod with one container.
    var pod: JSONValue = [:]
    /// A merge patch that is applied once the pod has settled.
    var change: JSONValue = [:]
    var secondsLater: Int64 = 0
    var expected: [String: JSONValue]
    var last: HollowPod.Step = .nothing
  }

  static let gated: JSONValue = ["spec": ["readinessGates": [["conditionType": "gate"]]]]
  static let initContainers: JSONValue = [
    ["name": "setup", "image": "x"], ["name": "proxy", "image": "x", "restartPolicy": "Always"],
  ]
  static let deleted: JSONValue = ["metadata": ["deletionTimestamp": "2026-01-31T18:04:05Z"]]

  static let cases: [Case] = [
    Case(
      testDescription: "starts",
      expected: ["phase": "Running", "podIP": "100.64.0.1", "Ready": "True"]),
    Case(
      testDescription: "host network", pod: ["spec": ["hostNetwork": true]],
      expected: ["podIP": "127.0.0.1"]),
    Case(
      testDescription: "ready again after the node controller's mark",
      change: ["status": ["conditions": [["type": "Ready", "status": "False"]]]],
      expected: ["Ready": "True"]),
    Case(
      testDescription: "sidecar", pod: ["spec": ["initContainers": initContainers]],
      expected: ["setup": "terminated", "proxy": "running"]),
    Case(
      testDescription: "closed gate", pod: gated,
      expected: ["Ready": "False", "ContainersReady": "True"]),
    Case(
      testDescription: "opened gate", pod: gated,
      change: ["status": ["conditions": [["type": "gate", "status": "True"]]]],
      expected: ["Ready": "True", "gate": "True"]),
    Case(
      testDescription: "new image",
      change: ["metadata": ["generation": 2], "spec": ["containers": [["name": "a", "image": "y"]]]],
      expected: ["observedGeneration": 2, "restarts": 1]),
    Case(
      testDescription: "ephemeral container",
      change: ["spec": ["ephemeralContainers": [["name": "debug", "image": "x"]]]],
      expected: ["debug": "running"]),
    Case(
      testDescription: "still working", pod: ["spec": ["restartPolicy": "Never"]],
      expected: ["phase": "Running"], last: .wait(milliseconds: HollowPod.workMilliseconds)),
    Case(
      testDescription: "completes and stops its sidecar",
      pod: ["spec": ["restartPolicy": "Never", "initContainers": initContainers]], secondsLater: 1,
      expected: ["phase": "Succeeded", "a": "terminated", "proxy": "terminated", "Ready": "False"]),
    Case(
      testDescription: "deadline", pod: ["spec": ["activeDeadlineSeconds": 5]], secondsLater: 5,
      expected: ["phase": "Failed", "reason": "DeadlineExceeded"]),
    Case(testDescription: "deleted", change: deleted, expected: [:], last: .remove),
    Case(
      testDescription: "deleted with a finalizer", pod: ["metadata": ["finalizers": ["f"]]],
      change: deleted, expected: ["phase": "Failed"], last: .remove),
  ]

  /// Applies at most one report, and returns the step after it.
  func settle(_ pod: inout JSONValue, seconds: Int64) -> HollowPod.Step {
    func step() -> HollowPod.Step {
      let now = Timestamp(milliseconds: 1_000_000).adding(seconds: seconds)
      return HollowPod.step(CoreV1.Pod(pod), now: now, hostIP: "127.0.0.1") { "100.64.0.1" }
    }
    if case .report(let status) = step() { pod = MergePatch.apply(["status": status], to: pod) }
    return step()
  }

  @Test(arguments: cases) func reportsTheStatusOfARealPod(_ test: Case) {
    var pod: JSONValue = [
      "metadata": ["uid": "u", "generation": 1],
      "spec": ["containers": [["name": "a", "image": "x"]]],
    ]
    pod = MergePatch.apply(test.pod, to: pod)
    _ = settle(&pod, seconds: 0)
    pod = MergePatch.apply(test.change, to: pod)
    #expect(settle(&pod, seconds: test.secondsLater) == test.last)
    let view = CoreV1.Pod(pod)
    var facts = view.status.json
    facts["restarts"] = .int(view.restarts)
    for condition in view.status.conditions { facts[condition.type] = .string(condition.status) }
    let containers =
      view.status.initContainerStatuses + view.status.containerStatuses
      + view.status.ephemeralContainerStatuses
    for status in containers {
      facts[status.name] = status.state.running.isPresent ? "running" : "terminated"
    }
    for (name, value) in test.expected { #expect(facts[name] == value, "\(name)") }
  }
}
