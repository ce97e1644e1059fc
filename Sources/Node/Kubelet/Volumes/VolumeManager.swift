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
  /// How long an operation may take before an event explains the delay.
  private static let patience: Duration = .seconds(10)

  private let operations: VolumeOperations
  private let events: PodEvents
  private var pods: [String: Entry] = [:]
  /// The cancelled workers and the last reported error of each pod that is being released.
  private var stopping: [String: [String: Worker]] = [:]
  private var releaseErrors: [String: String] = [:]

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

  /// Tears down all volumes of a stopped pod, including those of an earlier kubelet run. A volume
  /// that hangs or fails keeps no other from its teardown.
  ///
  /// - Parameter pod: The subject of events about delays and errors.
  func release(pod uid: String, reportingTo pod: PodSpecification? = nil) async throws {
    // A release that failed has left its workers here.
    var workers = stopping[uid] ?? [:]
    workers.merge(pods.removeValue(forKey: uid)?.workers ?? [:]) { $1 }
    stopping[uid] = workers
    for worker in workers.values { worker.task.cancel() }
    let subject = pod.flatMap { $0.view.metadata.name.isEmpty ? nil : $0 }
    do {
      try await operations.removeSubPaths(ofPod: uid)
      let volumes = try await operations.recordedVolumes(ofPod: uid)
      let tasks = volumes.map { name, plugin in
        let worker = workers[name]?.task
        return Task { try await tearDown(name, plugin, pod: uid, after: worker, subject) }
      }
      for task in tasks { _ = await task.result }
      for worker in workers.values { await worker.task.value }
      for task in tasks { try await task.value }
      try await operations.removeRecords(ofPod: uid)
      (stopping[uid], releaseErrors[uid]) = (nil, nil)
    } catch {
      let message = "UnmountVolume.TearDown failed: \(PodError.message(of: error))"
      if let subject, releaseErrors.updateValue(message, forKey: uid) != message {
        events.warn(subject, "FailedUnmount", message)
      }
      throw error
    }
  }

  private func tearDown(
    _ name: String, _ plugin: any VolumePlugin, pod uid: String, after worker: Task<Void, Never>?,
    _ subject: PodSpecification?
  ) async throws {
    let fallback = PodError(
      "FailedUnmount", "UnmountVolume.TearDown has not finished for volume \"\(name)\"")
    let reporter = subject.map { reportDelay(of: name, $0, fallback: fallback) }
    defer { reporter?.cancel() }
    await worker?.value
    try await operations.tearDown(volume: name, with: plugin, pod: uid)
  }

  /// Records why an operation is still in flight, until the task is cancelled: when the cause
  /// changes, and once a minute.
  ///
  /// - Parameter fallback: The event after a minute, if no plugin names a cause.
  private func reportDelay(of volume: String, _ pod: PodSpecification, fallback: PodError)
    -> Task<Void, Never>
  {
    Task {
      var last = (message: fallback.message, time: ContinuousClock.now)
      var pause = Self.patience
      while (try? await Task.sleep(for: pause)) != nil {
        pause = Self.patience / 2
        let delay = await operations.delay(ofVolume: volume, pod: pod.view.metadata.uid) ?? fallback
        guard !Task.isCancelled, delay.message != last.message || .now - last.time >= .seconds(60)
        else { continue }
        events.warn(pod, delay.reason, delay.message)
        last = (delay.message, .now)
      }
    }
  }

  private func reconcile(_ volume: CoreV1.Volume, ofPod uid: String, _ signal: Signal) async {
    var failures = 0
    while !Task.isCancelled, let before = pods[uid] {
      let old = before.state.volumes[volume.name] ?? PodVolumeState.Volume()
      let fallback = PodError(
        "FailedMount", "MountVolume.SetUp has not finished for volume \"\(volume.name)\"")
      let reporter = reportDelay(of: volume.name, before.pod, fallback: fallback)
      let new = await operations.setUp(volume, of: before.pod, previous: old) { signal.set() }
      reporter.cancel()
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
