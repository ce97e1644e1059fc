import KubernetesCore

extension PodWorker {
  static func stopMessage(_ container: String) -> String { "Stopping container \(container)" }

  /// The pod runs no more: only its records stay, until it is deleted.
  func end(
    _ pod: PodSpecification, _ observed: ObservedPod, _ deadline: Timestamp, _ now: Timestamp
  ) -> Plan {
    var plan = stops(pod, observed, deadline, now)
    if plan.steps.isEmpty {
      plan.steps = observed.sandboxes.filter(\.isReady).map { .stopSandbox(id: $0.id) }
    }
    return plan
  }

  /// Sidecars serve the others to their end, and then stop one by one, the last first (KEP-753). All
  /// know of the end when it begins, by their hooks; once the time is up nobody waits for anybody.
  func stops(
    _ pod: PodSpecification, _ observed: ObservedPod, _ deadline: Timestamp, _ now: Timestamp
  ) -> Plan {
    let left = max(0, deadline.milliseconds(since: now) + 999) / 1000
    let running = observed.runningContainers
    let sidecars = pod.initContainers.filter(\.isSidecar).map(\.name)
    var next = running.filter { !sidecars.contains($0.name) }
    if next.isEmpty {
      let last = sidecars.last { name in running.contains { $0.name == name } }
      next = running.filter { $0.name == last }
    }
    if left == 0 { next = running }
    var plan = Plan(
      steps: next.map {
        .kill(
          id: $0.id, container: $0.name, graceSeconds: left, message: Self.stopMessage($0.name))
      })
    for later in running where !next.contains(later) {
      plan.steps.append(
        .announceStop(
          id: later.id, container: later.name, graceSeconds: left,
          message: Self.stopMessage(later.name)))
      plan.wake(at: deadline)
    }
    return plan
  }
}
