import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

@Suite struct PodPhaseTests {
  private func spec(_ policy: String, _ names: [String], initial: [JSONValue] = []) -> JSONValue {
    [
      "restartPolicy": .string(policy), "initContainers": .array(initial),
      "containers": .array(names.map { ["name": .string($0)] }),
    ]
  }

  /// Exit codes of the containers `a` and `b`; nil: it runs; 99: it never began.
  @Test(
    arguments: [
      ("Never", [0, 0], "Succeeded"), ("Never", [0, 1], "Failed"), ("Never", [1, nil], "Running"),
      ("Never", [nil, 99], "Pending"), ("OnFailure", [0, 1], "Running"),
      ("OnFailure", [0, 0], "Succeeded"), ("Always", [0, 0], "Running"),
      ("Always", [0, 99], "Pending"),
    ] as [(String, [Int?], String)])
  func followsFromAllContainers(policy: String, exits: [Int?], phase: String) {
    var observed = Sample.observed()
    for (name, exit) in zip(["a", "b"], exits) where exit != 99 {
      observed.containers.append(exit.map { Sample.exited(name, $0) } ?? Sample.running(name))
    }
    let pod = Sample.pod(spec(policy, ["a", "b"]))
    #expect(PodPhase.of(pod: pod, observed: observed).rawValue == phase)
  }

  @Test func anEndIsToldWhenNothingRunsAnyMore() {
    let pod = Sample.pod(
      spec("Never", ["a"], initial: [["name": "side", "restartPolicy": "Always"]]))
    let observed = Sample.observed(Sample.exited("a", 0), Sample.running("side"))
    #expect(PodPhase.of(pod: pod, observed: observed) == .running)
    #expect(PodPhase.isFinished(pod: pod, observed: observed))
    let ended = Sample.observed(Sample.exited("a", 0), Sample.exited("side", 137))
    #expect(PodPhase.of(pod: pod, observed: ended) == .succeeded)
  }

  @Test func aFailedInitContainerFailsAPodThatIsNotRestarted() {
    let initial: [JSONValue] = [["name": "i"]]
    let observed = Sample.observed(Sample.exited("i", 1))
    for (policy, phase) in [("Never", PodPhase.failed), ("OnFailure", .pending)] {
      let pod = Sample.pod(spec(policy, ["a"], initial: initial))
      #expect(PodPhase.of(pod: pod, observed: observed) == phase)
    }
  }

  @Test func aPodWhoseSandboxDiedIsPreparedAnew() {
    let pod = Sample.pod(spec("Always", ["a"], initial: [["name": "i"]]))
    var observed = Sample.observed(
      Sample.exited("i", 0, sandbox: "old"), Sample.exited("a", 137, sandbox: "old"),
      Sample.running("i", attempt: 1))
    #expect(PodPhase.of(pod: pod, observed: observed) == .pending)
    observed.containers[2] = Sample.exited("i", 0, attempt: 1)
    observed.containers.append(Sample.running("a", attempt: 1))
    #expect(PodPhase.of(pod: pod, observed: observed) == .running)
  }

  @Test func aPodThatIsDeletedEndsForGood() {
    for (exit, phase) in [(0, PodPhase.succeeded), (143, .failed)] {
      let pod = Sample.pod(spec("Always", ["a"]), deletedAt: "2026-01-01T00:00:00Z")
      #expect(PodPhase.of(pod: pod, observed: Sample.observed(Sample.running("a"))) == .running)
      let ended = Sample.observed(Sample.exited("a", exit))
      #expect(PodPhase.of(pod: pod, observed: ended) == phase)
    }
  }

  @Test func theNodeMayEndAPod() {
    let pod = Sample.pod(spec("Always", ["a"]))
    let ended = Sample.observed(Sample.exited("a", 0))
    #expect(PodPhase.of(pod: pod, observed: ended, failure: .deadlineExceeded) == .failed)
  }

  @Test func aDeadlineCountsFromTheStart() {
    var spec = spec("Always", ["a"])
    spec["activeDeadlineSeconds"] = 5
    let pod = Sample.pod(spec, status: ["startTime": "1970-01-01T00:01:40Z"])
    #expect(PodFailure.activeDeadline(pod) == Sample.at(105))
    #expect(PodFailure.activeDeadline(Sample.pod(spec)) == nil, "it has not begun")
  }
}

@Suite struct RestartRuleTests {
  private func consequence(_ container: JSONValue, _ policy: String, _ exit: Int)
    -> ExitConsequence
  {
    let pod = Sample.pod(["restartPolicy": .string(policy), "containers": [container]])
    return pod.consequence(of: exit, in: pod.containers[0])
  }

  @Test(arguments: [
    ("Always", 0, true), ("Always", 1, true), ("OnFailure", 0, false), ("OnFailure", 1, true),
    ("Never", 1, false),
  ])
  func aContainersOwnPolicyOverrulesThePods(policy: String, exit: Int, restarts: Bool) {
    let own: JSONValue = ["name": "a", "restartPolicy": .string(policy)]
    #expect(consequence(own, "Never", exit) == (restarts ? .restart : .none))
    #expect(consequence(["name": "a"], policy, exit) == (restarts ? .restart : .none))
  }

  @Test func theFirstRuleThatMatchesDecides() {
    func rule(_ action: String, _ match: String, _ codes: JSONValue) -> JSONValue {
      ["action": .string(action), "exitCodes": ["operator": .string(match), "values": codes]]
    }
    let container: JSONValue = [
      "name": "a", "restartPolicy": "Never",
      "restartPolicyRules": [
        rule("Restart", "In", [42]), rule("RestartAllContainers", "NotIn", [0, 1, 42]),
      ],
    ]
    let found = [42, 43, 1, 0].map { consequence(container, "Always", $0) }
    #expect(found == [.restart, .restartAll, .none, .none])
  }

  /// KEP-5532: all begin anew from the first init container, once for each exit that asks for it.
  @Test func allContainersBeginAnew() {
    let rules: JSONValue = [
      [
        "action": "RestartAllContainers", "exitCodes": ["operator": "In", "values": [42, 137]],
      ]
    ]
    let pod = Sample.pod([
      "restartPolicy": "Never", "initContainers": [["name": "i"]],
      "containers": [
        ["name": "a", "restartPolicy": "Never", "restartPolicyRules": rules],
        ["name": "b", "restartPolicy": "Never", "restartPolicyRules": rules],
      ],
    ])
    func steps(_ observed: ObservedPod) -> [PodWorker.Step] {
      #expect(PodPhase.of(pod: pod, observed: observed) == .running)
      return PodWorker().plan(pod: pod, observed: observed, intent: .run, now: Sample.at(20)).steps
    }
    var observed = Sample.observed(
      Sample.exited("i", 0), Sample.exited("a", 42, created: 3, finished: 5),
      Sample.running("b", created: 3))
    #expect(
      steps(observed) == [
        .kill(
          id: "b-0", container: "b", graceSeconds: 30,
          message: "Restarting all containers in the pod")
      ])
    // Its end by the agent's hand asks for nothing, though a rule matches it.
    observed.containers[2] = Sample.exited("b", 137, created: 3, finished: 6)
    #expect(steps(observed) == [.start(container: "i", attempt: 1)])
    observed.containers.append(Sample.exited("i", 0, attempt: 1, created: 7, finished: 8))
    #expect(
      steps(observed) == [.start(container: "a", attempt: 1), .start(container: "b", attempt: 1)])

    // A container that was started just after the exit is restarted too, after the init container.
    observed = Sample.observed(
      Sample.exited("i", 0), Sample.exited("a", 42, created: 3, finished: 4),
      Sample.running("b", created: 5))
    #expect(steps(observed).map(\.isKill) == [true])
    observed.containers[2] = Sample.exited("b", 137, created: 5, finished: 6)
    #expect(steps(observed) == [.start(container: "i", attempt: 1)])
    observed.containers += [
      Sample.exited("i", 0, attempt: 1, created: 7, finished: 8),
      Sample.running("a", attempt: 1, created: 9), Sample.running("b", attempt: 1, created: 9),
    ]
    #expect(steps(observed) == [])
    let status = CoreV1.PodStatus(
      PodStatusBuilder(pod: pod, observed: observed, hostAddresses: [], now: Sample.at(20)).status())
    #expect(
      (status.initContainerStatuses + status.containerStatuses).map(\.lastState.terminated.exitCode)
        == [0, 42, 137])
  }
}
