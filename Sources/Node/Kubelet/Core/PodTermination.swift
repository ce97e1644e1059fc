import KubernetesCore

/// Decides whether a pod may run, and by when it must have stopped. Pure.
///
/// A grace period counts from the moment the kubelet learns of it, as upstream, and a later
/// request can only shorten it.
struct PodTermination: Sendable {
  /// Why the node fails the pod, if it does.
  private(set) var failure: PodFailure?
  /// Whether the pod is gone from the API, so that nothing is reported.
  var isOrphan: Bool = false
  /// Set once the node stops the pod, with or without a failure.
  private var stopDeadline: Timestamp?
  private var deletion: (deadline: Timestamp, graceSeconds: Int64)?

  init(failure: PodFailure? = nil, isOrphan: Bool = false) {
    self.failure = failure
    self.isOrphan = isOrphan
  }

  /// Whether the pod is meant to keep running.
  func isActive(_ pod: PodSpecification, _ observed: ObservedPod) -> Bool {
    failure == nil && stopDeadline == nil && !isOrphan && !pod.view.metadata.isBeingDeleted
      && !PodPhase.isFinished(pod: pod, observed: observed)
  }

  /// Stops the pod by `deadline`. Without a failure, the next kubelet run starts it again.
  mutating func stop(by deadline: Timestamp, failure: PodFailure?) {
    stopDeadline = min(stopDeadline ?? deadline, deadline)
    self.failure = self.failure ?? failure
  }

  mutating func intent(_ pod: PodSpecification, _ observed: ObservedPod, now: Timestamp)
    -> PodWorker.Intent
  {
    if isOrphan || pod.view.metadata.isBeingDeleted {
      let grace = isOrphan ? 0 : pod.gracePeriodSeconds
      var current = deletion ?? (Timestamp(microseconds: .max), .max)
      if deletion == nil || grace < current.graceSeconds {
        current = (min(current.deadline, now.adding(seconds: max(grace, 1))), grace)
      }
      deletion = current
      return .terminate(deadline: min(current.deadline, stopDeadline ?? current.deadline))
    }
    if isActive(pod, observed) { return .run }
    // A pod that has completed may have sidecars left to stop.
    let deadline = stopDeadline ?? now.adding(seconds: pod.view.terminationGracePeriodSeconds)
    stopDeadline = deadline
    return .stop(deadline: deadline)
  }
}
