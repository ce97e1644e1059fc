import KubernetesCore

/// Decides what happens next to one pod: desired pod, what the runtime holds and the time in,
/// steps out. Pure; a shell carries the steps out, observes, and asks again.
struct PodWorker: Sendable {
  enum Step: Sendable, Hashable {
    case createSandbox(attempt: Int)
    case start(container: String, attempt: Int)
    /// `isReplaced`: another instance takes its place, whatever its policy says.
    case kill(
      id: String, container: String, graceSeconds: Int64, message: String, isReplaced: Bool = false)
    /// A container that is stopped later, when its turn comes: its preStop hook begins.
    case announceStop(id: String, container: String, graceSeconds: Int64, message: String)
    /// Runs the `postStart` hook of a running instance.
    case postStart(id: String, container: String)
    /// Holds running containers to the resources that the pod was given: `PodResize`.
    case resize
    case stopSandbox(id: String)
    case removeSandbox(id: String)
    case removeContainer(id: String)
    /// Releases the volumes of a terminal pod.
    case release(includingLogs: Bool)
    /// Nothing of the pod is left on this node.
    case finished
  }

  /// What keeps a container from running.
  struct Waiting: Sendable, Hashable {
    static let crashLoop = "CrashLoopBackOff"

    var reason: String
    var message: String = ""
  }

  /// A liveness or startup probe that said no.
  struct FailedProbe: Sendable, Hashable {
    var message: String
    /// The probe's own; nil: the pod's.
    var graceSeconds: Int64? = nil
  }

  struct Plan: Sendable, Hashable {
    var steps: [Step] = []
    /// When to plan again though nothing else happens.
    var wakeAt: Timestamp?
    var waiting: [String: Waiting] = [:]

    mutating func wake(at time: Timestamp) { wakeAt = min(wakeAt ?? time, time) }
  }

  /// Whether the pod may run.
  enum Intent: Sendable, Hashable {
    case run
    /// Everything must have stopped by `deadline`; its records stay.
    case stop(deadline: Timestamp)
    /// As `stop`, and then nothing of the pod stays.
    case terminate(deadline: Timestamp)
  }

  /// How long a container has to end by itself at least, whatever is left of the pod's time.
  static let minimumGraceSeconds: Int64 = 2

  var backoff = RestartBackoff()

  /// - Parameters:
  ///   - failedProbes: containers to restart, with the message that says why.
  ///   - started: containers whose startup probe, if any, has passed.
  func plan(
    pod: PodSpecification, observed: ObservedPod, intent: Intent, now: Timestamp,
    failedProbes: [String: FailedProbe] = [:], started: Set<String> = []
  ) -> Plan {
    switch intent {
    case .terminate(let deadline):
      var plan = stops(pod, observed, deadline, now)
      if !plan.steps.isEmpty { return plan }
      for sandbox in observed.sandboxes {
        // Also one that is not ready: its network may still be set up.
        plan.steps.append(.stopSandbox(id: sandbox.id))
        plan.steps.append(.removeSandbox(id: sandbox.id))
      }
      plan.steps.append(.finished)
      return plan
    case .stop(let deadline): return end(pod, observed, deadline, now)
    case .run: break
    }
    if PodPhase.isFinished(pod: pod, observed: observed) {
      return end(
        pod, observed, now.adding(seconds: pod.view.terminationGracePeriodSeconds), now)
    }
    var plan = Plan()
    guard let sandbox = observed.sandbox else {
      // What ran in a sandbox that died has no network any more. Whether any of it runs again is
      // seen once it has ended.
      plan.steps = observed.runningContainers.map {
        .kill(
          id: $0.id, container: $0.name, graceSeconds: 0, message: "Pod sandbox has stopped")
      }
      if plan.steps.isEmpty {
        let attempt = (observed.sandboxes.map(\.attempt).max() ?? -1) + 1
        plan.steps.append(.createSandbox(attempt: attempt))
      }
      return plan
    }
    if let mismatch = sandbox.mismatch {
      plan.steps = observed.runningContainers.map { instance in
        let restarts = pod.container(named: instance.name).map {
          pod.consequence(of: 137, in: $0) != .none
        }
        return .kill(
          id: instance.id, container: instance.name,
          graceSeconds: pod.view.terminationGracePeriodSeconds,
          message: "Pod sandbox changed: \(mismatch)", isReplaced: restarts ?? false)
      }
      if plan.steps.isEmpty { plan.steps = [.stopSandbox(id: sandbox.id)] }
      // A network that never allocates an address must not fill the runtime with sandboxes.
      if sandbox.lacksAddress(for: pod),
        !observed.containers.contains(where: { $0.sandboxID == sandbox.id })
      {
        plan.steps.append(.removeSandbox(id: sandbox.id))
      }
      return plan
    }
    let current = PodInstances(pod: pod, observed: observed, sandbox: sandbox.id)
    plan.steps += obsolete(pod, current)
    if plan.steps.contains(where: \.isKill) { return plan }

    if PodResize.isPending(pod, observed) { plan.steps.append(.resize) }
    for container in pod.ephemeralContainers { runOnce(container, current, &plan) }
    let run = Run(failedProbes: failedProbes, now: now)
    let hasMain = pod.containers.contains { current.latest($0.name) != nil }
    for container in pod.initContainers {
      let latest = current.latest(container.name)
      if container.isSidecar {
        keep(container, current, run, &plan)
        // Once the main containers have begun, they are looked after whatever becomes of it.
        let hasStarted = latest?.state == .running && started.contains(container.name)
        guard hasStarted || hasMain else { return plan }
        continue
      }
      if hasMain || latest?.hasSucceeded == true { continue }
      keep(container, current, run, &plan)
      return plan
    }
    var isBehindHook = false
    for container in pod.containers {
      let latest = current.latest(container.name)
      // A first start waits for the hooks before it; a restart does not.
      if isBehindHook, latest == nil { continue }
      keep(container, current, run, &plan)
      isBehindHook = isBehindHook || latest?.awaitsPostStart == true
    }
    return plan
  }

  private struct Run {
    var failedProbes: [String: FailedProbe]
    var now: Timestamp
  }

  /// What is in the way of the present instances, or left over from earlier ones.
  private func obsolete(_ pod: PodSpecification, _ current: PodInstances) -> [Step] {
    let begunAnew = current.observed.runningContainers.filter {
      current.isBegunAnew($0) && pod.container(named: $0.name)?.role != .ephemeral
    }
    if !begunAnew.isEmpty {
      return begunAnew.map {
        .kill(
          id: $0.id, container: $0.name, graceSeconds: pod.view.terminationGracePeriodSeconds,
          message: "Restarting all containers in the pod")
      }
    }
    var steps: [Step] = []
    for old in current.replacedSandboxes {
      if old.isReady { steps.append(.stopSandbox(id: old.id)) }
      steps.append(.removeSandbox(id: old.id))
    }
    return steps + current.outdated.map { .removeContainer(id: $0.id) }
  }

  /// Starts an ephemeral container, unless it has been started before.
  private func runOnce(
    _ container: PodSpecification.Container, _ current: PodInstances, _ plan: inout Plan
  ) {
    if let instance = current.observed.instances(of: container.name).first {
      guard instance.state == .created else { return }
      plan.steps.append(.removeContainer(id: instance.id))
    } else if current.pod.hasRun(container.name) {
      return
    }
    plan.steps.append(.start(container: container.name, attempt: 0))
  }

  /// Keeps one container going, or says what it waits for.
  private func keep(
    _ container: PodSpecification.Container, _ current: PodInstances, _ run: Run,
    _ plan: inout Plan
  ) {
    let name = container.name
    guard let latest = current.latest(name) else {
      // It may have ended for good in an earlier sandbox.
      let previous = current.observed.instances(of: name).first
      if let previous, previous.state == .exited,
        container.role != .main
          || current.runsAgain(previous, container)
      {
        restart(container, after: previous, current, run.now, &plan)
      } else if let previous, previous.state == .created {
        plan.steps.append(.removeContainer(id: previous.id))
        plan.steps.append(.start(container: name, attempt: previous.attempt))
      } else if previous == nil {
        plan.steps.append(.start(container: name, attempt: current.nextAttempt(name)))
      }
      return
    }
    switch latest.state {
    case .running:
      guard let reason = reasonToReplace(container, latest, current, run) else {
        if latest.awaitsPostStart { plan.steps.append(.postStart(id: latest.id, container: name)) }
        return
      }
      plan.steps.append(
        .kill(
          id: latest.id, container: name,
          graceSeconds: reason.graceSeconds ?? current.pod.view.terminationGracePeriodSeconds,
          message: reason.message, isReplaced: reason.isReplaced))
    case .created:
      // Its start failed, or the agent died in between.
      plan.steps.append(.removeContainer(id: latest.id))
      plan.steps.append(.start(container: name, attempt: latest.attempt))
    case .unknown:
      plan.steps.append(
        .kill(id: latest.id, container: name, graceSeconds: 0, message: "Container is in an unknown state"))
    case .exited:
      guard current.runsAgain(latest, container) else { return }
      restart(container, after: latest, current, run.now, &plan)
    }
  }

  private func reasonToReplace(
    _ container: PodSpecification.Container, _ instance: ObservedPod.Container,
    _ current: PodInstances, _ run: Run
  ) -> (message: String, graceSeconds: Int64?, isReplaced: Bool)? {
    let name = container.name
    let outlook = container.isSidecar ? "" : ", will be restarted"
    if container.role != .initial, !instance.wantedImage.isEmpty,
      instance.wantedImage != container.image
    {
      return ("\(container.title) definition changed\(outlook)", nil, true)
    }
    if let probe = run.failedProbes[name] {
      // As upstream: one that may be restarted after a failure is, even if it ends well now.
      if current.pod.consequence(of: 137, in: container) != .none {
        return (probe.message + outlook, probe.graceSeconds, true)
      }
      // With the last one the pod ends.
      if current.isLast(name) { return (Self.stopMessage(name), nil, false) }
      return (probe.message, probe.graceSeconds, false)
    }
    if PodResize.change(container, instance) == .restart {
      return ("Container \(name) resize requires restart", nil, true)
    }
    return nil
  }

  private func restart(
    _ container: PodSpecification.Container, after last: ObservedPod.Container,
    _ current: PodInstances, _ now: Timestamp, _ plan: inout Plan
  ) {
    let name = container.name
    let notBefore = backoff.notBefore(
      container, after: last, current.observed.predecessor(of: last))
    // An end in the future is from before the clock was set back.
    if now >= notBefore || last.endedAt > now.adding(seconds: RestartBackoff.maximumSeconds) {
      plan.steps.append(.start(container: name, attempt: current.nextAttempt(name)))
      return
    }
    plan.wake(at: notBefore)
    let delay = Duration.seconds(backoff.delaySeconds(container)).goText
    plan.waiting[name] = Waiting(
      reason: Waiting.crashLoop,
      message: "back-off \(delay) restarting failed container=\(name) pod=\(current.pod.title)")
  }
}

extension PodWorker.Step {
  var isKill: Bool { if case .kill = self { true } else { false } }

  /// Whether the step stops a container or runs a hook, which needs no other step to end first.
  var isLifecycle: Bool {
    switch self {
    case .kill, .announceStop, .postStart: true
    default: false
    }
  }
}
