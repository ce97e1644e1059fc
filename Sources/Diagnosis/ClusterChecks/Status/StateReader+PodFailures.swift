import JSONDocument
import KubernetesCore

extension StateReader {
  /// The restarts from which crashes are a loop.
  private static let loopRestarts: Int64 = 3
  /// The run time after which the kubelet resets a container's back-off.
  private static let backOffResetSeconds: Int64 = 600
  /// The longest run between OOM kills that count as repeated.
  private static let leakSeconds: Int64 = 3_600
  /// The reasons for which a container waits between two attempts of its program.
  private static let retryReasons: Set<String> = ["CrashLoopBackOff", "RunContainerError"]

  /// Returns the reason why a pod fails; nil if it serves, starts normally or has ended.
  func failure(of pod: CoreV1.Pod) -> String? {
    guard !pod.isTerminal else { return nil }
    guard !pod.isReady else { return pod.isActive ? relapse(of: pod) : nil }
    switch stage(ofNode: pod.spec.nodeName) {
    case .lost: return "NotReady on the lost node \(pod.spec.nodeName)"
    case .joining, .leaving: if pod.belongsToNode { return nil }
    case .serving: break
    }
    guard pod.isActive else { return nil }
    if let failure = pod.failure { return failure }
    let since =
      (pod.condition("Ready") ?? pod.condition("PodScheduled"))?.lastTransitionTime
      ?? pod.metadata.creationTimestamp
    guard pod.spec.schedulingGates.isEmpty,
      pod.spec.restartPolicy == "Always" || pod.status.phase == "Pending", hasWaited(since: since)
    else { return nil }
    return "\(pod.status.phase == "Pending" ? "Pending" : "NotReady") for over "
      + counted(ConditionCheck.patienceSeconds / 60, "minute")
  }

  /// As `failure(of:)`, for a Job's pod, which may retry and may work in an init container.
  func failure(ofBatchPod pod: CoreV1.Pod) -> String? {
    let containers = pod.status.initContainerStatuses + pod.status.containerStatuses
    let isAtWork = containers.contains {
      $0.state.running.isPresent || $0.state.terminated.exitCode ?? 0 != 0
        || $0.lastState.terminated.isPresent
    }
    let fails = !isAtWork || Self.cannotStart(pod) || pod.restarts >= Self.loopRestarts
    return fails ? failure(of: pod) : nil
  }

  /// Whether a container waits for something other than its next attempt.
  private static func cannotStart(_ pod: CoreV1.Pod) -> Bool {
    (pod.status.initContainerStatuses + pod.status.containerStatuses).contains {
      let hasRun = $0.restartCount ?? 0 > 0 || $0.lastState.terminated.isPresent
      return $0.state.waiting.reason == pod.failure
        && !(hasRun && retryReasons.contains($0.state.waiting.reason))
    }
  }

  /// Returns the pods of a CronJob's active runs that cannot start, or that crash more often than
  /// one that has succeeded.
  func stuckPods(ofCronJob workload: PodSource) -> [CoreV1.Pod] {
    guard !BatchV1.CronJob(workload.object).status.active.isEmpty else { return [] }
    let failing = Array(pods(of: workload)).filter {
      !awaitsNode($0) && failure(ofBatchPod: $0) != nil
    }
    guard failing.contains(where: { $0.restarts > 0 }) else { return failing }
    let succeeded = restartedPods(of: workload).filter { $0.status.phase == "Succeeded" }
    let usual = succeeded.map(\.restarts).max() ?? 0
    return failing.filter {
      $0.restarts == 0 || $0.restarts > usual || Self.cannotStart($0)
        || stage(ofNode: $0.spec.nodeName) == .lost
    }
  }

  /// Returns the loop of a pod that is Ready between two crashes. A container has recovered once it
  /// has run twice as long as before its last crash.
  private func relapse(of pod: CoreV1.Pod) -> String? {
    guard earlier == nil else { return nil }
    for container in pod.status.initContainerStatuses + pod.status.containerStatuses {
      let (last, restarts) = (container.lastState.terminated, container.restartCount ?? 0)
      let isOOM = last.reason == "OOMKilled"
      guard let started = container.state.running.startedAt,
        isOOM ? restarts >= 2 : restarts >= Self.loopRestarts && last.exitCode ?? 0 != 0
      else { continue }
      let reset = Self.backOffResetSeconds
      let run = last.startedAt.map { (last.finishedAt ?? started).seconds - $0.seconds } ?? reset
      let proof = isOOM ? max(reset, 2 * run) : min(reset, 2 * run + 5)
      guard run <= (isOOM ? Self.leakSeconds : reset), !hasWaited(since: started, seconds: proof)
      else { continue }
      return "\(isOOM ? "OOMKilled" : "CrashLoopBackOff"), with \(counted(restarts, "restart"))"
    }
    return nil
  }
}
