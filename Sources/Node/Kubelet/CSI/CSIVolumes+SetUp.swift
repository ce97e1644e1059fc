import ChildProcesses
import ContainerRuntime
import KubernetesCore

/// Staging, publishing and expansion.
extension CSIVolumes {
  /// The shortest time between two calls for `requiresRepublish`.
  private static let republishInterval: Duration = .seconds(30)

  /// Waits until the volume is published. Returns whether this call published it for the first time.
  ///
  /// - Parameter name: The name of the volume in the pod.
  /// - Throws: `VolumeFailure`, `PodError` or `CancellationError`.
  func setUp(_ volume: CSIVolume, named name: String, retry: @escaping @Sendable () -> Void)
    async throws -> Bool
  {
    let (id, target) = (volume.id, volume.target)
    let key = CSITarget(pod: target.pod, name: name)
    try Task.checkCancellation()
    try add(volume)
    uses[target]?.retries[name] = retry
    uses[target]?.setUps += 1
    defer {
      delays[key] = nil
      uses[target]?.setUps -= 1
      if Task.isCancelled { changes.notify() }
    }
    await verifyMounts(of: volume)
    let wasPublished = isPublished(target)
    while true {
      try Task.checkCancellation()
      let version = changes.version
      let (driver, specification) = (
        drivers.client(of: id.driver), drivers.specification(of: id.driver)
      )
      guard let entry = entries[id], let use = uses[target] else { throw CancellationError() }
      let republishes =
        specification.requiresRepublish == true && .now - use.publishedAt >= Self.republishInterval
      let stages = !volume.record.isInline && driver?.stages != false
      switch entry.state.setUp(
        target, stages: stages, isExclusive: volume.isExclusive, republishes: republishes)
      {
      case .done: return !wasPublished
      case .conflict:
        delays[key] = volume.event(
          .publish(target),
          "volume uses the ReadWriteOncePod access mode and is already in use by another pod")
      case .wait(let step): delays[key] = volume.event(step, describeWait(for: step, of: id))
      case .run(let step):
        delays[key] = obstacle(to: step, of: volume, named: name, specification)
        guard delays[key] == nil, let driver else { break }
        guard use.isRecorded else {
          // Before the stage too, so that the volume stays staged for this pod across a restart.
          try await OwnThread.value { [calls] in try calls.records.add(target, volume.record) }
          uses[target]?.isRecorded = true
          continue
        }
        delays[key] = volume.event(step, describeWait(for: step, of: id))
        do {
          try await advance(step, of: volume, key: key, stages: stages, driver, specification)
        } catch {
          throw VolumeFailure(
            event: volume.event(step, PodError.message(of: error)), isUsable: isPublished(target))
        }
        continue
      }
      // A volume in use needs no waiting: the next refresh tries again.
      if isPublished(target), let delay = delays[key] {
        throw VolumeFailure(event: delay, isUsable: true)
      }
      await changes.wait(after: version)
    }
  }

  /// Checks that a published volume is still mounted, and repeats its set-up if not.
  func confirm(_ volume: CSIVolume) async -> Bool {
    await verifyMounts(of: volume)
    if isPublished(volume.target) { return true }
    for retry in (uses[volume.target]?.retries ?? [:]).values { retry() }
    return false
  }

  private func add(_ volume: CSIVolume) throws(PodError) {
    let (id, target) = (volume.id, volume.target)
    guard CSIVolumeID.isDriverName(id.driver), !id.handle.isEmpty, !target.name.contains("/"),
      !["", ".", ".."].contains(target.name)
    else { throw PodError("FailedMount", "the CSI driver name or volume name is not valid") }
    guard uses[target, default: Use(record: volume.record)].record == volume.record else {
      throw PodError(
        "FailedMount",
        "the pod has another CSI volume named \"\(target.name)\"; rename the inline volume")
    }
    uses[target, default: Use(record: volume.record)].volume = volume
    entries[id, default: Entry(staging: volume.record)].state.add(target)
    if !volume.record.isInline { inUse.set(id, isInUse: true) }
  }

  func isPublished(_ target: CSITarget) -> Bool {
    uses[target].flatMap { entries[$0.record.volume] }?.state.progress(of: target) == .done
  }

  /// Notices mounts that were removed behind the kubelet's back.
  private func verifyMounts(of volume: CSIVolume) async {
    let (id, target, records) = (volume.id, volume.target, calls.records)
    if isPublished(target) {
      let isIntact = await OwnThread.value {
        records.isPublished(target, isBlock: volume.record.isBlock)
      }
      if !isIntact { entries[id]?.state.doubt(target) }
    } else if let entry = entries[id], entry.state.staging == .done, entry.hasStagingMount {
      let isIntact = await OwnThread.value {
        MountTable.isMounted(records.stagingPath(entry.staging))
      }
      if !isIntact, entries[id]?.state.staging == .done { entries[id]?.state.doubtStaging() }
    }
  }

  /// Returns the event for the first precondition of a step that does not hold yet.
  private func obstacle(
    to step: CSIVolumeState.Step, of volume: CSIVolume, named name: String,
    _ specification: StorageV1.CSIDriverSpec
  ) -> PodError? {
    guard drivers.isSynced else {
      return volume.event(step, "CSIDriver objects are not loaded yet")
    }
    do {
      try volume.checkLifecycleMode(specification)
    } catch {
      return volume.event(.publish(volume.target), error.message)
    }
    if volume.needsAttachment(specification), let cause = inUse.obstacle(for: volume.id) {
      return PodError(
        "FailedMount",
        "Unable to attach or mount volumes: unmounted volumes=[\(name)], unattached volumes="
          + "[\(name)], failed to process volumes=[]: \(cause)")
    }
    guard drivers.client(of: volume.id.driver) == nil else { return nil }
    return volume.event(step, Self.describeAbsence(of: volume.id.driver))
  }

  private func advance(
    _ step: CSIVolumeState.Step, of volume: CSIVolume, key: CSITarget, stages: Bool,
    _ driver: CSIDriverClient, _ specification: StorageV1.CSIDriverSpec
  ) async throws {
    let (id, target) = (volume.id, volume.target)
    guard let entry = entries[id] else { return }
    try await perform(step, of: id) { [calls] volumes in
      if step == .stage {
        let isMounted = try await calls.stage(
          volume, at: entry.staging, driver, specification, isFirst: entry.state.staging == .absent)
        volumes.entries[id]?.hasStagingMount = isMounted
        return
      }
      try await calls.publish(
        volume, from: stages ? entry.staging : nil, driver, specification,
        progress: entry.state.progress(of: target)
      ) { await self.noteOwnershipChange(of: volume, key: key) }
      volumes.uses[target]?.publishedAt = .now
    }
  }

  private func noteOwnershipChange(of volume: CSIVolume, key: CSITarget) {
    entries[volume.id]?.isChangingOwnership = true
    changes.notify()
    guard uses[volume.target]?.setUps != 0 else { return }
    delays[key] = PodError(
      "VolumePermissionChangeInProgress",
      "Setting volume ownership for \"\(volume.record.name)\" is taking longer than expected, "
        + "consider using fsGroupChangePolicy: OnRootMismatch")
  }

  /// Calls NodeExpandVolume in its turn. Returns false if the volume is no longer published.
  func expand(_ volume: CSIVolume, to size: Quantity, _ driver: CSIDriverClient) async throws
    -> Bool
  {
    while true {
      try Task.checkCancellation()
      let version = changes.version
      guard let entry = entries[volume.id] else { return false }
      switch entry.state.expand(through: volume.target) {
      case .done, .conflict: return false
      case .wait: await changes.wait(after: version)
      case .run(let step):
        try await perform(step, of: volume.id) { [calls] _ in
          try await calls.expand(
            volume, from: driver.stages ? entry.staging : nil, to: size, driver)
        }
        return true
      }
    }
  }
}
