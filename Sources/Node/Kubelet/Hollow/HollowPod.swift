import JSONDocument
import KubernetesCore

/// Decides the next step for a pod on a hollow node: the status that a kubelet would report if
/// every container started at once.
enum HollowPod {
  enum Step: Equatable {
    case nothing
    /// Merge these fields into the status.
    case report(JSONValue)
    /// Decide again after this time.
    case wait(milliseconds: Int64)
    /// The containers have stopped; delete the object.
    case remove
  }

  /// The run time of pods whose restart policy lets them complete.
  static let workMilliseconds: Int64 = 1_000

  /// - Parameters:
  ///   - hostIP: The node's addresses, separated by a comma.
  ///   - address: Allocates the pod's in the same form; called only if the pod has none.
  static func step(_ pod: CoreV1.Pod, now: Timestamp, hostIP: String, address: () -> String) -> Step
  {
    var status = HollowPodStatus(pod, now: now)
    if pod.metadata.isBeingDeleted {
      // A finalizer keeps the object, and its controller waits for a terminal phase.
      if pod.isTerminal || pod.metadata.finalizers.isEmpty { return .remove }
      status.terminate(exitCode: 143)
      return .report(status.changes)
    }
    if pod.isTerminal { return .nothing }
    status.run(hostIP: hostIP, address: address)
    let started = pod.status.startTime ?? now
    let completes = ["Never", "OnFailure"].contains(pod.spec.restartPolicy)
    let work = completes ? workMilliseconds - now.milliseconds(since: started) : nil
    let deadline = pod.spec.activeDeadlineSeconds.map {
      started.adding(seconds: $0).milliseconds(since: now)
    }
    if let work, work <= 0 {
      status.terminate(exitCode: 0)
    } else if let deadline, deadline <= 0 {
      status.terminate(exitCode: 143)
      status.json["reason"] = "DeadlineExceeded"
      status.json["message"] = "Pod was active on the node longer than the specified deadline"
    }
    let changes = status.changes
    if changes != [:] { return .report(changes) }
    return [work, deadline].compactMap { $0 }.min().map { .wait(milliseconds: $0) } ?? .nothing
  }
}
