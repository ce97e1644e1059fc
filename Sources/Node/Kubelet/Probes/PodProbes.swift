import KubernetesCore

/// The schedules and results of one pod's probes. Pure.
struct PodProbes: Sendable {
  struct Key: Hashable, Sendable {
    var container: String
    var kind: ProbeState.Kind
  }

  struct Results: Sendable, Hashable {
    /// Running containers whose startup probe, if any, has passed.
    var started: Set<String> = []
    /// Running containers whose readiness probe, if any, has passed.
    var ready: Set<String> = []
    var failed: [String: PodWorker.FailedProbe] = [:]
    /// When the next probe is due.
    var nextAt: Timestamp?
  }

  private var states: [Key: ProbeState] = [:]
  private var inFlight: Set<Key> = []
  /// The probes that were enabled in the last pass.
  private var enabled: Set<Key> = []

  /// Follows the running containers, and returns the probes to run now.
  mutating func advance(_ snapshot: PodSnapshot) -> (
    due: [(key: Key, state: ProbeState)], results: Results
  ) {
    var (due, results) = ([(key: Key, state: ProbeState)](), Results())
    let previous = exchange(&states, with: [:])
    let wasEnabled = exchange(&enabled, with: [])
    for container in snapshot.pod.allContainers {
      let name = container.name
      guard let instance = snapshot.observed.instances(of: name).first, instance.state == .running,
        !instance.awaitsPostStart
      else { continue }
      var (isStarted, isReady) = (true, true)
      for kind in ProbeState.Kind.allCases where container.probe(kind).isPresent {
        let (key, probe) = (Key(container: name, kind: kind), container.probe(kind))
        var state =
          previous[key].flatMap { $0.containerID == instance.id ? $0 : nil }
          ?? ProbeState(
            kind: kind, probe: probe.json, containerID: instance.id,
            startedAt: min(instance.startedAt ?? snapshot.now, snapshot.now),
            hadPassed: Self.hadPassed(kind, instance, snapshot.pod))
        state.followClock(snapshot.now)
        let isEnabled: Bool
        switch kind {
        case .startup:
          isStarted = state.hasPassed
          isEnabled = snapshot.intent == .run && !state.hasPassed && !state.hasFailed
        case .liveness: isEnabled = snapshot.intent == .run && isStarted && !state.hasFailed
        case .readiness: (isReady, isEnabled) = (state.hasPassed, isStarted)
        }
        // A probe that can kill waits for its next tick after a hook or a startup probe.
        if isEnabled, kind != .readiness, !wasEnabled.contains(key) {
          state.skipTicks(through: snapshot.now)
        }
        if isEnabled { enabled.insert(key) }
        states[key] = state
        if state.hasFailed, kind != .readiness {
          results.failed[name] = PodWorker.FailedProbe(
            message: "\(container.title) failed \(kind.rawValue) probe",
            graceSeconds: probe.terminationGracePeriodSeconds)
        }
        guard isEnabled, !inFlight.contains(key) else { continue }
        if state.nextAt <= snapshot.now {
          inFlight.insert(key)
          due.append((key, state))
        } else {
          results.nextAt = min(results.nextAt ?? state.nextAt, state.nextAt)
        }
      }
      if isStarted { results.started.insert(name) }
      if isReady { results.ready.insert(name) }
    }
    return (due, results)
  }

  /// Records a result; nil if the probe could not run. The period counts from `startedAt`, so a
  /// slow probe does not stretch it.
  ///
  /// - Returns: False if the container was replaced meanwhile.
  @discardableResult
  mutating func record(_ success: Bool?, of key: Key, containerID: String, startedAt: Timestamp)
    -> Bool
  {
    inFlight.remove(key)
    guard states[key]?.containerID == containerID else { return false }
    if let success {
      states[key]?.record(success: success, at: startedAt)
    } else {
      states[key]?.postpone(at: startedAt)
    }
    return true
  }

  /// Whether a restarted kubelet may take a result over from the pod's status. A pod that is not
  /// Ready, for example because its node was lost, must pass its readiness probe again.
  private static func hadPassed(
    _ kind: ProbeState.Kind, _ instance: ObservedPod.Container, _ pod: PodSpecification
  ) -> Bool {
    let status = CoreV1.ContainerStatus(pod.status(of: instance.name) ?? .null)
    guard instance.matches(containerID: status.containerID) else { return false }
    return kind == .startup ? status.started == true : status.ready == true && pod.view.isReady
  }
}

extension PodSpecification.Container {
  func probe(_ kind: ProbeState.Kind) -> CoreV1.Probe {
    switch kind {
    case .startup: view.startupProbe
    case .liveness: view.livenessProbe
    case .readiness: view.readinessProbe
    }
  }
}
