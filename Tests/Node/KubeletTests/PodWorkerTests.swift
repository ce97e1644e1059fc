import JSONDocument
import KubernetesCore
import Testing

@testable import Kubelet

private func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1000) }

private func pod(_ spec: JSONValue, status: JSONValue = [:]) -> PodSpecification {
  PodSpecification([
    "metadata": ["name": "web", "namespace": "default", "uid": "u"], "spec": spec,
    "status": status,
  ])
}

private let plain: JSONValue = ["containers": [["name": "main", "image": "i"]]]

private func sandbox(_ id: String = "s", ready: Bool = true, attempt: Int = 0)
  -> ObservedPod.Sandbox
{
  .init(id: id, isReady: ready, attempt: attempt, createdAt: at(0), addresses: ["10.0.0.2"])
}

private func container(
  _ state: ObservedPod.Container.State, name: String = "main", attempt: Int = 0, exit: Int = 0,
  started: Int64 = 1, finished: Int64? = nil, sandbox: String = "s"
) -> ObservedPod.Container {
  .init(
    id: "\(name)-\(attempt)", name: name, sandboxID: sandbox, attempt: attempt, state: state,
    exitCode: exit, createdAt: at(started), startedAt: at(started),
    finishedAt: finished.map(at))
}

@Suite struct PodWorkerTests {
  private func steps(
    _ spec: JSONValue, _ observed: ObservedPod, now: Int64 = 10, worker: PodWorker = PodWorker(),
    failed: [String: PodWorker.FailedProbe] = [:], started: Set<String> = []
  ) -> [PodWorker.Step] {
    worker.plan(
      pod: pod(spec), observed: observed, intent: .run, now: at(now), failedProbes: failed,
      started: started
    ).steps
  }

  @Test func beginsWithASandbox() {
    #expect(steps(plain, ObservedPod()) == [.createSandbox(attempt: 0)])
  }

  @Test func replacesADeadSandboxAndStopsWhatRanInIt() {
    let observed = ObservedPod(
      sandboxes: [sandbox(ready: false)], containers: [container(.running)])
    #expect(
      steps(plain, observed) == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 0, message: "Pod sandbox has stopped")
      ])
    let ended = ObservedPod(
      sandboxes: [sandbox(ready: false)], containers: [container(.exited, exit: 137, finished: 5)])
    #expect(steps(plain, ended) == [.createSandbox(attempt: 1)])
  }

  @Test func removesOlderSandboxes() {
    let observed = ObservedPod(
      sandboxes: [sandbox("new", attempt: 1), sandbox("old", ready: false)],
      containers: [container(.running, sandbox: "new")])
    #expect(steps(plain, observed) == [.removeSandbox(id: "old")])
  }

  @Test func startsContainersInASandbox() {
    #expect(
      steps(plain, ObservedPod(sandboxes: [sandbox()])) == [.start(container: "main", attempt: 0)])
  }

  @Test func leavesARunningPodAlone() {
    let observed = ObservedPod(sandboxes: [sandbox()], containers: [container(.running)])
    #expect(steps(plain, observed) == [])
  }

  @Test func initContainersGoFirstAndInOrder() {
    let spec: JSONValue = [
      "initContainers": [["name": "a"], ["name": "b"]], "containers": [["name": "main"]],
    ]
    var observed = ObservedPod(sandboxes: [sandbox()])
    #expect(steps(spec, observed) == [.start(container: "a", attempt: 0)])
    observed.containers = [container(.running, name: "a")]
    #expect(steps(spec, observed) == [])
    observed.containers = [container(.exited, name: "a", finished: 2)]
    #expect(steps(spec, observed) == [.start(container: "b", attempt: 0)])
    observed.containers.append(container(.exited, name: "b", exit: 1, finished: 3))
    #expect(steps(spec, observed) == [.start(container: "b", attempt: 1)])
    observed.containers.append(container(.exited, name: "b", attempt: 1, finished: 4))
    #expect(steps(spec, observed) == [.start(container: "main", attempt: 0)])
  }

  @Test func aSidecarMustHaveStartedAndRunsOn() {
    let spec: JSONValue = [
      "initContainers": [["name": "side", "restartPolicy": "Always"]],
      "containers": [["name": "main"]],
    ]
    let observed = ObservedPod(
      sandboxes: [sandbox()], containers: [container(.running, name: "side")])
    #expect(steps(spec, observed) == [])
    #expect(steps(spec, observed, started: ["side"]) == [.start(container: "main", attempt: 0)])
  }

  @Test func aSidecarThatKeepsEndingHoldsBackNothingThatHasBegun() {
    let spec: JSONValue = [
      "initContainers": [["name": "side", "restartPolicy": "Always"]],
      "containers": [["name": "main"]],
    ]
    var worker = PodWorker()
    let side = pod(spec).initContainers[0]
    worker.backoff.restarted(side, after: container(.exited, name: "side", finished: 2), nil)
    let observed = ObservedPod(
      sandboxes: [sandbox()],
      containers: [
        container(.exited, name: "side", attempt: 1, exit: 1, finished: 9),
        container(.exited, exit: 1, finished: 9),
      ])
    let plan = worker.plan(pod: pod(spec), observed: observed, intent: .run, now: at(10))
    #expect(plan.steps == [.start(container: "main", attempt: 1)])
    #expect(plan.waiting["side"]?.reason == "CrashLoopBackOff")
  }

  @Test(arguments: [
    ("Always", 0, true), ("Always", 1, true), ("OnFailure", 0, false), ("OnFailure", 1, true),
    ("Never", 0, false), ("Never", 1, false),
  ])
  func restartPolicies(policy: String, exit: Int, restarts: Bool) {
    var spec = plain
    spec["restartPolicy"] = .string(policy)
    let observed = ObservedPod(
      sandboxes: [sandbox()], containers: [container(.exited, exit: exit, finished: 5)])
    let expected: [PodWorker.Step] =
      restarts ? [.start(container: "main", attempt: 1)] : [.stopSandbox(id: "s")]
    #expect(steps(spec, observed) == expected)
  }

  @Test func backsOffAndSaysSo() {
    var worker = PodWorker()
    worker.backoff.restarted(pod(plain).containers[0], after: container(.exited, finished: 2), nil)
    let observed = ObservedPod(
      sandboxes: [sandbox()], containers: [container(.exited, attempt: 1, exit: 1, finished: 20)])
    let plan = worker.plan(pod: pod(plain), observed: observed, intent: .run, now: at(25))
    #expect(plan.steps == [])
    #expect(plan.wakeAt == at(30))
    #expect(plan.waiting["main"]?.reason == "CrashLoopBackOff")
    #expect(
      plan.waiting["main"]?.message
        == "back-off 10s restarting failed container=main pod=web_default(u)")
    #expect(
      steps(plain, observed, now: 30, worker: worker) == [.start(container: "main", attempt: 2)])
  }

  @Test func killsWhatFailsItsProbe() {
    let observed = ObservedPod(sandboxes: [sandbox()], containers: [container(.running)])
    #expect(
      steps(plain, observed, failed: ["main": .init(message: "why")]) == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 30, message: "why, will be restarted",
          isReplaced: true)
      ])
    var never = plain
    never["restartPolicy"] = "Never"
    #expect(
      steps(never, observed, failed: ["main": .init(message: "why", graceSeconds: 3)]) == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 30, message: "Stopping container main")
      ], "the pod ends with it, in the pod's grace period")
    never["containers"] = [["name": "main", "image": "i"], ["name": "other", "image": "i"]]
    let both = ObservedPod(
      sandboxes: [sandbox()], containers: [container(.running), container(.running, name: "other")])
    #expect(
      steps(never, both, failed: ["main": .init(message: "why", graceSeconds: 3)]) == [
        .kill(id: "main-0", container: "main", graceSeconds: 3, message: "why")
      ])
  }

  @Test func keepsOnlyTheLastTwoInstances() {
    let observed = ObservedPod(
      sandboxes: [sandbox()],
      containers: [
        container(.exited, attempt: 0, finished: 2), container(.exited, attempt: 1, finished: 3),
        container(.running, attempt: 2),
      ])
    #expect(steps(plain, observed) == [.removeContainer(id: "main-0")])
  }

  @Test func countsRestartsThatOnlyTheAPIRemembers() {
    let plan = PodWorker().plan(
      pod: pod(
        plain,
        status: ["containerStatuses": [["name": "main", "restartCount": 3, "containerID": "c"]]]),
      observed: ObservedPod(sandboxes: [sandbox()]), intent: .run, now: at(1))
    #expect(plan.steps == [.start(container: "main", attempt: 4)])
  }

  @Test func terminatesMainContainersThenSidecarsThenTheRest() {
    let spec: JSONValue = [
      "initContainers": [["name": "side", "restartPolicy": "Always"]],
      "containers": [["name": "main"]],
    ]
    func plan(_ observed: ObservedPod) -> [PodWorker.Step] {
      PodWorker().plan(
        pod: pod(spec), observed: observed, intent: .terminate(deadline: at(15)), now: at(10)
      ).steps
    }
    var observed = ObservedPod(
      sandboxes: [sandbox()], containers: [container(.running), container(.running, name: "side")])
    #expect(
      plan(observed) == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 5, message: "Stopping container main"),
        .announceStop(
          id: "side-0", container: "side", graceSeconds: 5, message: "Stopping container side"),
      ])
    observed.containers[0].state = .exited
    #expect(
      plan(observed) == [
        .kill(
          id: "side-0", container: "side", graceSeconds: 5, message: "Stopping container side")
      ])
    observed.containers[1].state = .exited
    #expect(plan(observed) == [.stopSandbox(id: "s"), .removeSandbox(id: "s"), .finished])
    #expect(plan(ObservedPod()) == [.finished])
  }

  @Test func sidecarsStopOneByOneTheLastFirst() {
    let spec: JSONValue = [
      "initContainers": [
        ["name": "one", "restartPolicy": "Always"], ["name": "two", "restartPolicy": "Always"],
      ], "containers": [["name": "main"]], "restartPolicy": "Never",
    ]
    var observed = Sample.observed(
      Sample.exited("main", 0), Sample.running("one"), Sample.running("two"))
    var stopped: [String] = []
    while let next = steps(spec, observed).first, case .kill(_, let name, _, _, _) = next {
      stopped.append(name)
      observed.containers.removeAll { $0.name == name }
    }
    #expect(stopped == ["two", "one"])
    #expect(steps(spec, observed) == [.stopSandbox(id: "s")])
  }

  /// Whoever is left when the time is up is stopped with the others, not after them.
  @Test(
    arguments: [(10, ["two"], 40), (39, ["two"], 40), (40, ["one", "two"], nil)]
      as [(Int64, [String], Int64?)])
  func sidecarsWaitForTheirTurnUntilTheTimeIsUp(now: Int64, stopped: [String], wakeAt: Int64?) {
    let spec: JSONValue = [
      "initContainers": [
        ["name": "one", "restartPolicy": "Always"], ["name": "two", "restartPolicy": "Always"],
      ], "containers": [["name": "main"]],
    ]
    let plan = PodWorker().plan(
      pod: pod(spec),
      observed: Sample.observed(
        Sample.exited("main", 0), Sample.running("one"), Sample.running("two")),
      intent: .stop(deadline: at(40)), now: at(now))
    let names = plan.steps.compactMap { step in
      if case .kill(_, let name, _, _, _) = step { name } else { nil }
    }
    #expect(names == stopped)
    #expect(plan.steps.count == 2, "the other one's hook runs")
    #expect(plan.wakeAt == wakeAt.map(at))
  }

  @Test func anEphemeralContainerRunsOnce() {
    var spec = plain
    spec["ephemeralContainers"] = [["name": "debug", "image": "i"]]
    let main = Sample.running("main")
    #expect(steps(spec, Sample.observed(main)) == [.start(container: "debug", attempt: 0)])
    for code in [0, 1] {
      #expect(steps(spec, Sample.observed(main, Sample.exited("debug", code))) == [])
    }
    let known: JSONValue = ["ephemeralContainerStatuses": [["name": "debug", "containerID": "x"]]]
    let plan = PodWorker().plan(
      pod: pod(spec, status: known), observed: Sample.observed(main), intent: .run, now: at(9))
    #expect(plan.steps == [], "the runtime has forgotten it, the API has not")
  }

  @Test func aContainerWithAnotherImageIsReplaced() {
    let running = Sample.observed(Sample.running("main", image: "old"))
    #expect(
      steps(plain, running) == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 30,
          message: "Container main definition changed, will be restarted", isReplaced: true)
      ])
    var never = plain
    never["restartPolicy"] = "Never"
    let stopped = Sample.observed(Sample.exited("main", 143, isReplaced: true))
    #expect(steps(never, stopped) == [.start(container: "main", attempt: 1)])
  }

  @Test func whatIsDoneIsNotDoneAgainInANewSandbox() {
    let spec: JSONValue = [
      "restartPolicy": "OnFailure", "containers": [["name": "done"], ["name": "main"]],
    ]
    let observed = Sample.observed(
      Sample.exited("done", 0, sandbox: "old"), Sample.exited("main", 137, sandbox: "old"),
      sandboxes: [Sample.sandbox("s", attempt: 1), Sample.sandbox("old", ready: false)])
    #expect(steps(spec, observed) == [.start(container: "main", attempt: 1)])
  }

  @Test func stopsAPodThatTheNodeEnds() {
    let plan = PodWorker().plan(
      pod: pod(plain), observed: Sample.observed(Sample.running("main")),
      intent: .stop(deadline: at(15)), now: at(10))
    #expect(
      plan.steps == [
        .kill(
          id: "main-0", container: "main", graceSeconds: 5, message: "Stopping container main")
      ])
    let after = PodWorker().plan(
      pod: pod(plain), observed: Sample.observed(Sample.exited("main", 0)),
      intent: .stop(deadline: at(15)), now: at(11))
    #expect(after.steps == [.stopSandbox(id: "s")], "its records stay")
  }

  @Test func aFinishedPodIsNotRunAgain() {
    let done = pod(plain, status: ["phase": "Succeeded"])
    let plan = PodWorker().plan(
      pod: done, observed: ObservedPod(), intent: .run, now: at(1))
    #expect(plan.steps == [])
  }
}

@Suite struct RestartBackoffTests {
  @Test func doublesToFiveMinutesAndRecovers() {
    var backoff = RestartBackoff()
    let main = pod(plain).containers[0]
    var seen: [Int64] = []
    let last = container(.exited, started: 0, finished: 100)
    for _ in 0..<8 {
      seen.append(backoff.notBefore(main, after: last, nil).milliseconds(since: at(100)) / 1000)
      backoff.restarted(main, after: last, nil)
    }
    #expect(seen == [0, 10, 20, 40, 80, 160, 300, 300])
    let long = container(.exited, started: 0, finished: 600)
    #expect(backoff.notBefore(main, after: long, nil) == at(600))
    backoff.restarted(main, after: long, nil)
    #expect(backoff.delaySeconds(main) == 10)
  }

  /// Seconds that a container waits which its probe ends after each run of `life` seconds; measured
  /// with upstream.
  @Test(arguments: [(2, [0, 0, 10, 20, 40]), (30, [0, 0, 0, 0, 40])] as [(Int64, [Int64])])
  func whatAProbeEndsIsHeldBackOnlyWhenThatIsFrequent(life: Int64, expected: [Int64]) {
    var backoff = RestartBackoff()
    let main = pod(plain).containers[0]
    var now: Int64 = 0
    var previous: ObservedPod.Container?
    var waits: [Int64] = []
    for attempt in expected.indices {
      var last = container(.exited, attempt: attempt, started: now, finished: now + life)
      last.isReplaced = true
      now = backoff.notBefore(main, after: last, previous).milliseconds(since: at(0)) / 1000
      waits.append(now - last.endedAt.milliseconds(since: at(0)) / 1000)
      backoff.restarted(main, after: last, previous)
      previous = last
    }
    #expect(waits == expected)
  }
}

@Suite struct BackoffMessageTests {
  @Test(arguments: [(3, "40s"), (4, "1m20s"), (6, "5m0s")])
  func theDelayIsPrintedAsInGo(restarts: Int, text: String) {
    let (pod, last) = (Sample.pod(["containers": [["name": "a"]]]), Sample.exited("a", 1))
    var worker = PodWorker()
    for _ in 0..<restarts { worker.backoff.restarted(pod.containers[0], after: last, nil) }
    let plan = worker.plan(pod: pod, observed: Sample.observed(last), intent: .run, now: at(3))
    #expect(plan.waiting["a"]?.message.hasPrefix("back-off \(text) restarting") == true)
  }
}

@Suite struct ProbeStateTests {
  private func probe(_ kind: ProbeState.Kind, _ json: JSONValue) -> ProbeState {
    ProbeState(kind: kind, probe: json, containerID: "c", startedAt: at(0))
  }

  @Test func readinessMustBeProven() {
    var state = probe(.readiness, ["successThreshold": 2, "periodSeconds": 3])
    #expect(!state.hasPassed)
    state.record(success: true, at: at(1))
    #expect(!state.hasPassed && state.nextAt == at(4))
    state.record(success: true, at: at(4))
    #expect(state.hasPassed)
    for _ in 0..<2 { state.record(success: false, at: at(5)) }
    #expect(state.hasPassed)
    state.record(success: false, at: at(6))
    #expect(!state.hasPassed && state.hasFailed)
  }

  @Test func anAgentThatBeginsAnewTrustsWhatItKnew() {
    var state = ProbeState(
      kind: .readiness, probe: ["failureThreshold": 1, "periodSeconds": 7], containerID: "c",
      startedAt: at(0), hadPassed: true)
    #expect(state.hasPassed)
    state.postpone(at: at(1))
    #expect(state.hasPassed && state.nextAt == at(8), "it could not be asked")
    state.record(success: false, at: at(8))
    #expect(!state.hasPassed)
  }

  @Test func livenessFailsOnlyInARow() {
    var state = probe(.liveness, ["failureThreshold": 2])
    state.record(success: false, at: at(1))
    state.record(success: true, at: at(2))
    state.record(success: false, at: at(3))
    #expect(!state.hasFailed)
    state.record(success: false, at: at(4))
    #expect(state.hasFailed)
  }

  @Test func nonsenseFromOutsideIsBounded() {
    let state = probe(
      .liveness, ["periodSeconds": -5, "failureThreshold": 0, "timeoutSeconds": .int(.max)])
    #expect(state.periodSeconds == 1 && state.failureThreshold == 1)
    #expect(state.timeoutSeconds == 1 << 31)
  }
}
