import KubernetesCore

/// Runs the probes of one pod, each in a task of its own.
actor PodProber {
  /// Upstream's attempts at a probe that cannot run.
  private static let attempts: Int = 3

  private let node: NodeContext
  private let wakeup: PodWakeup
  private var probes: PodProbes = PodProbes()
  private var counts: [PodProbes.Key: [String: Int]] = [:]

  init(node: NodeContext, wakeup: PodWakeup) {
    self.node = node
    self.wakeup = wakeup
  }

  /// Starts the probes that are due, and returns the results so far.
  func advance(_ snapshot: PodSnapshot) -> PodProbes.Results {
    let (due, results) = probes.advance(snapshot)
    for (key, state) in due { Task { await run(key, state, snapshot) } }
    return results
  }

  func counts(of pod: CoreV1.Pod) -> [ProbeCount] {
    counts.flatMap { key, results in
      results.map { result, count in
        ProbeCount(
          namespace: pod.metadata.namespace, pod: pod.metadata.name, podUID: pod.metadata.uid,
          container: key.container, kind: key.kind.title, result: result, count: count)
      }
    }
  }

  private func run(_ key: PodProbes.Key, _ state: ProbeState, _ snapshot: PodSnapshot) async {
    guard let container = snapshot.pod.container(named: key.container) else { return }
    var outcome = ProbeRunner.Outcome(isSuccess: false, message: "", isUnknown: true)
    for _ in 0..<Self.attempts where outcome.isUnknown {
      outcome = await ProbeRunner(runtime: node.runtime).run(
        container.probe(key.kind).json, container: container, containerID: state.containerID,
        podAddress: snapshot.podAddress,
        timeoutSeconds: state.timeoutSeconds)
    }
    defer { wakeup.wake() }
    let success = outcome.isUnknown ? nil : outcome.isSuccess
    guard probes.record(success, of: key, containerID: state.containerID, startedAt: snapshot.now)
    else { return }
    counts[key, default: [:]][
      success.map { $0 ? "successful" : "failed" } ?? "unknown", default: 0] += 1
    guard !snapshot.pod.view.metadata.isBeingDeleted, success != true || outcome.isWarning else {
      return
    }
    let result =
      success.map { $0 ? "warning" : "failed" } ?? "errored and resulted in unknown state"
    node.events.warn(
      snapshot.pod, success == true ? "ProbeWarning" : "Unhealthy",
      "\(key.kind.title) probe \(result): \(outcome.message)", container: key.container)
  }
}
