/// Releases the devices of one pod that has ended, without blocking its runner.
actor PodDeviceRelease {
  private let node: NodeContext
  private let wakeup: PodWakeup
  private var isBusy: Bool = false
  private var failures: Int = 0

  init(node: NodeContext, wakeup: PodWakeup) {
    self.node = node
    self.wakeup = wakeup
  }

  /// Returns whether the pod holds no devices. Otherwise begins an attempt once its containers and
  /// sandbox have stopped, and wakes the runner afterwards.
  func advance(_ snapshot: PodSnapshot) async -> Bool {
    guard await node.devices.isHeld(by: snapshot.uid) else { return true }
    guard !isBusy, snapshot.observed.runningContainers.isEmpty,
      !snapshot.observed.sandboxes.contains(where: \.isReady)
    else { return false }
    isBusy = true
    Task {
      await attempt(snapshot.pod)
      isBusy = false
      wakeup.wake()
    }
    return false
  }

  private func attempt(_ pod: PodSpecification) async {
    do { try await node.devices.release(pod) } catch {
      node.logger.warning("pod \(pod.title): \(error.message.debugDescription)")
      if !pod.view.metadata.name.isEmpty { node.events.warn(pod, error.reason, error.message) }
      failures += 1
      try? await Task.sleep(for: .seconds(StartFailures.delaySeconds(after: failures)))
    }
  }
}
