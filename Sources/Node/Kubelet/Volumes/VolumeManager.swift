import KubernetesCore

/// Reconciles the volumes of all pods on the node.
///
/// Each volume has one task, so its operations never overlap and a slow one delays no other.
actor VolumeManager {
  private struct Worker {
    var task: Task<Void, Never>
    var signal: Signal
  }

  private struct Entry {
    var pod: PodSpecification
    var state: PodVolumeState = PodVolumeState()
    var workers: [String: Worker] = [:]
    var changed: @Sendable () -> Void
  }

  /// Renews tokens and notices lost directories.
  private static let refreshMilliseconds: Int64 = 60_000

  private let operations: VolumeOperations
  private let events: PodEvents
  private var pods: [String: Entry] = [:]

  init(operations: VolumeOperations, events: PodEvents) {
    self.operations = operations
    self.events = events
  }

  /// Makes the volumes of `pod` desired and returns their actual state, without waiting for them.
  ///
  /// - Parameter changed: Called when the state changes.
  func update(_ pod: PodSpecification, changed: @escaping @Sendable () -> Void) -> PodVolumeState {
    let uid = pod.view.metadata.uid
    var entry = pods[uid] ?? Entry(pod: pod, changed: changed)
    if !pod.hasSameDownwardFields(as: entry.pod) { refresh(pod: uid) }
    entry.pod = pod
    for volume in pod.usedVolumes where entry.workers[volume.name] == nil {
      let signal = Signal()
      entry.workers[volume.name] = Worker(
        task: Task { await reconcile(volume, ofPod: uid, signal) }, signal: signal)
    }
    pods[uid] = entry
    return entry.state
  }

  func state(ofPod uid: String) -> PodVolumeState { pods[uid]?.state ?? PodVolumeState() }

  /// Repeats the set-up of a pod's volumes now.
  func refresh(pod uid: String) {
    for worker in (pods[uid]?.workers ?? [:]).values { worker.signal.set() }
  }

  /// Tears down all volumes of a stopped pod, including those of an earlier kubelet run.
  func release(pod uid: String) async throws {
    let workers = Array((pods.removeValue(forKey: uid)?.workers ?? [:]).values)
    for worker in workers { worker.task.cancel() }
    for worker in workers { await worker.task.value }
    try await operations.tearDown(pod: uid)
  }

  private func reconcile(_ volume: CoreV1.Volume, ofPod uid: String, _ signal: Signal) async {
    var failures = 0
    while !Task.isCancelled, let before = pods[uid] {
      let old = before.state.volumes[volume.name] ?? PodVolumeState.Volume()
      let new = await operations.setUp(volume, of: before.pod, previous: old)
      guard !Task.isCancelled else { return }
      pods[uid]?.state.volumes[volume.name] = new
      if new.mounted != old.mounted || new.error?.message != old.error?.message { before.changed() }
      failures = new.error == nil ? 0 : failures + 1
      if let error = new.error { events.warn(before.pod, error.reason, error.message) }
      // A volume in use can wait for the next refresh; a pod that cannot start retries sooner.
      let isBlocking = new.mounted == nil
      await signal.wait(
        atMostMilliseconds: isBlocking
          ? StartFailures.delaySeconds(after: failures) * 1_000 : Self.refreshMilliseconds)
    }
  }
}
