import KubernetesCore

extension CoreV1.Pod {
  private static let startupReasons: Set<String> = ["", "ContainerCreating", "PodInitializing"]

  var isUnschedulable: Bool { condition("PodScheduled")?.reason == "Unschedulable" }

  /// The reason why the pod does not serve; nil if it serves, starts normally or has ended.
  package var failure: String? {
    guard isActive, !isReady else { return nil }
    if isUnschedulable { return "Unschedulable" }
    for state in (status.initContainerStatuses + status.containerStatuses).map(\.state) {
      if !Self.startupReasons.contains(state.waiting.reason) { return state.waiting.reason }
      if let code = state.terminated.exitCode, code != 0 {
        return state.terminated.reason == "OOMKilled" ? "OOMKilled" : "Exit code \(code)"
      }
    }
    // A starting pod has been unready since before its containers started.
    let starts = status.containerStatuses.compactMap(\.state.running.startedAt?.milliseconds)
    guard let started = starts.max(), let since = condition("Ready")?.lastTransitionTime else {
      return nil
    }
    return since.milliseconds > started || restarts > 0 ? "NotReady" : nil
  }
}
