import JSONDocument
import KubernetesClient
import KubernetesCore

/// Finds the cause of each status write of one pod. Pure.
///
/// An ordinary write is caused by the binding, a spec change or the deletion. A crash, a failed probe,
/// an eviction or a deadline begins a new chain with a reason, and causes the writes that follow it.
struct PodStatusCause: Sendable {
  /// The cause of ordinary writes and events.
  private(set) var ordinary: WriteCause
  /// The runtime ID of the instance that the kubelet last stopped, and why, by container name.
  private var stops: [String: (id: String, cause: WriteCause)] = [:]

  /// - Parameter pod: The first version that the kubelet saw, normally the one that bound the pod.
  init(pod: JSONValue) { ordinary = WriteCause(versionOf: pod) }

  /// Notes a new version of the pod.
  mutating func observe(old: CoreV1.Pod, new: CoreV1.Pod) {
    // A deleted pod's remaining writes are all caused by its deletion.
    guard !old.metadata.isBeingDeleted else { return }
    let gates = new.spec.readinessGates.map(\.conditionType)
    if new.metadata.isBeingDeleted || old.metadata.generation != new.metadata.generation
      || gates.contains(where: { old.condition($0)?.status != new.condition($0)?.status })
      || old.isReady && !new.isReady && old.status.containerStatuses == new.status.containerStatuses
    {
      ordinary = WriteCause(versionOf: new.json)
    }
  }

  /// Notes that the kubelet stops an instance, so that its exit is not taken for a crash.
  mutating func stopping(_ container: String, id: String, message: String, isProbeFailure: Bool) {
    let reason = message.prefix(1).lowercased() + message.dropFirst()
    stops[container] = (
      id, WriteCause(revision: isProbeFailure ? 0 : ordinary.revision, reason: reason)
    )
  }

  /// Notes a successful status write, which returned `pod`.
  mutating func wrote(_ pod: JSONValue, for cause: WriteCause) {
    if cause.revision == 0, !pod.meta.isBeingDeleted { ordinary = WriteCause(versionOf: pod) }
  }

  /// Returns the cause of replacing the status of `pod` with `status`.
  func cause(of status: CoreV1.PodStatus, pod: CoreV1.Pod, failure: PodFailure?) -> WriteCause {
    if pod.metadata.isBeingDeleted { return ordinary }
    if let failure { return WriteCause(reason: "\(failure.reason): \(failure.message)") }
    let before = pod.status.initContainerStatuses + pod.status.containerStatuses
    var cause = ordinary
    for new in status.initContainerStatuses + status.containerStatuses {
      let old = before.first { $0.name == new.name } ?? CoreV1.ContainerStatus([:])
      if let end = Self.newTermination(old, new) {
        let code = end.exitCode ?? 0
        if let stop = stops[new.name], end.containerID.hasSuffix("://\(stop.id)") {
          if stop.cause.revision == 0 { return stop.cause }
          cause = stop.cause
          continue
        }
        let exit = "container \(new.name) exited with code \(code)"
        if code != 0 { return WriteCause(reason: "\(exit) (\(end.reason))") }
        cause.reason = exit
      } else if old.ready == true, new.ready != true, new.state.running.isPresent {
        return WriteCause(reason: "container \(new.name) failed its readiness probe")
      } else if new.state.waiting.reason != old.state.waiting.reason,
        !new.state.waiting.message.isEmpty
      {
        cause.reason = "container \(new.name) is waiting: \(new.state.waiting.reason)"
      }
    }
    return cause
  }

  /// Returns the termination that `new` reports for the first time.
  private static func newTermination(_ old: CoreV1.ContainerStatus, _ new: CoreV1.ContainerStatus)
    -> CoreV1.ContainerStateTerminated?
  {
    let known = [old.state.terminated.containerID, old.lastState.terminated.containerID, ""]
      .map { $0.split(separator: "/").last }
    return [new.state.terminated, new.lastState.terminated].first {
      !known.contains($0.containerID.split(separator: "/").last)
    }
  }
}
