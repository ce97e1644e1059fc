/// The phase of a pod's life.
enum PodPhase: String, Sendable {
  case pending = "Pending"
  case running = "Running"
  case succeeded = "Succeeded"
  case failed = "Failed"

  var isFinal: Bool { self == .succeeded || self == .failed }

  /// Whether the pod has run to its end and will never run again; sidecars may be left to stop.
  static func isFinished(pod: PodSpecification, observed: ObservedPod) -> Bool {
    reported(pod)?.isFinal == true || judged(pod, observed).isFinal
  }

  /// What the status says. An end is told when nothing of the pod runs any more: others take the
  /// pod's room from then on.
  ///
  /// - Parameter failure: why the node ends the pod, if it does.
  static func of(pod: PodSpecification, observed: ObservedPod, failure: PodFailure? = nil)
    -> PodPhase
  {
    // An end is final, also when the runtime has forgotten the pod.
    if let reported = reported(pod), reported.isFinal { return reported }
    if pod.view.metadata.isBeingDeleted, observed.runningContainers.isEmpty {
      return failure == nil && isWellEnded(pod, observed) ? .succeeded : .failed
    }
    let phase = failure == nil ? judged(pod, observed) : .failed
    guard phase.isFinal, !observed.runningContainers.isEmpty else { return phase }
    return pod.containers.allSatisfy { !observed.instances(of: $0.name).isEmpty }
      ? .running : .pending
  }

  /// Whether a pod was deleted before all its containers had started, and without having failed.
  static func isDeletedWhilePending(pod: PodSpecification, observed: ObservedPod) -> Bool {
    pod.view.metadata.isBeingDeleted && judged(pod, observed) == .pending
  }

  private static func reported(_ pod: PodSpecification) -> PodPhase? {
    PodPhase(rawValue: pod.view.status.phase)
  }

  /// Whether each container has done its work, of a pod of which none runs again.
  private static func isWellEnded(_ pod: PodSpecification, _ observed: ObservedPod) -> Bool {
    pod.containers.allSatisfy { container in
      guard let last = observed.instances(of: container.name).first else { return false }
      return last.hasSucceeded
    }
  }

  private static func judged(_ pod: PodSpecification, _ observed: ObservedPod) -> PodPhase {
    let restartOfAll = observed.lastRestartOfAll(pod)
    func runsAgain(_ last: ObservedPod.Container, _ container: PodSpecification.Container) -> Bool {
      observed.isRestarted(last, of: container, in: pod, lastRestartOfAll: restartOfAll)
    }
    for container in pod.initContainers where container.role == .initial {
      guard let last = observed.instances(of: container.name).first else { continue }
      if last.state == .running, !hasMain(pod, observed, in: last.sandboxID) { return .pending }
      guard last.state == .exited, !last.hasSucceeded else { continue }
      if !runsAgain(last, container) { return .failed }
    }
    var started = 0
    var failed = 0
    var ended = 0
    for container in pod.containers {
      guard let last = observed.instances(of: container.name).first else {
        // The runtime may have forgotten what the API remembers.
        if pod.hasRun(container.name) { started += 1 }
        continue
      }
      switch last.state {
      case .running, .unknown: started += 1
      case .created: if last.attempt > 0 { started += 1 }
      case .exited:
        started += 1
        if runsAgain(last, container) { continue }
        ended += 1
        if !last.hasSucceeded { failed += 1 }
      }
    }
    if ended == pod.containers.count, ended > 0 { return failed > 0 ? .failed : .succeeded }
    return started == pod.containers.count ? .running : .pending
  }

  /// Whether a main container was started in a sandbox. What ran in the one before, which died, does
  /// not count: the pod is prepared anew.
  private static func hasMain(_ pod: PodSpecification, _ observed: ObservedPod, in sandbox: String)
    -> Bool
  {
    pod.containers.contains {
      observed.instances(of: $0.name).first?.sandboxID == sandbox
    }
  }
}
