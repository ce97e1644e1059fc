/// Ensures that each of a pod's sandboxes gets `StopPodSandbox`.
///
/// CRI reports a sandbox that died like one that was stopped, but only the stop is sure to release
/// its network. The call is idempotent, so a restarted kubelet may repeat it.
struct SandboxStops: Sendable {
  /// The IDs of the sandboxes whose stop succeeded. No other may be removed.
  var stopped: Set<String> = []
  /// False for a pod that ended before this kubelet started. Its sandboxes wait for its deletion,
  /// so that a restart does not call the network plugin for every completed pod.
  var hasSeenPodActive: Bool = false

  /// Adds the missing stops before a sandbox is replaced or removed, or its pod is released.
  func inserted(into steps: [PodWorker.Step], _ observed: ObservedPod) -> [PodWorker.Step] {
    let dead = observed.sandboxes.filter { !$0.isReady }.map(\.id)
    var result: [PodWorker.Step] = []
    for step in steps {
      let ids: [String] =
        switch step {
        case .removeSandbox(let id): [id]
        case .createSandbox: dead
        case .release where hasSeenPodActive: dead
        default: []
        }
      for id in ids where !stopped.contains(id) && !result.contains(.stopSandbox(id: id)) {
        result.append(.stopSandbox(id: id))
      }
      result.append(step)
    }
    return result
  }
}
