import ChildProcesses
import KubernetesCore
import Logging

/// Drives the `CSIVolumeState` of every CSI volume on the node.
///
/// A step runs in a task of its own until the driver responds or the deadline passes, even if its
/// pod is deleted meanwhile: the opposite call must not overtake it.
actor CSIVolumes {
  private struct Entry {
    var state: CSIVolumeState = CSIVolumeState()
    /// Determines the staging path. Fixed by the volume's first target.
    var staging: CSIRecord
    /// Whether the last stage left a mount at the staging path.
    var hasStagingMount: Bool = false
    var isChangingOwnership: Bool = false
    var isCleaningUp: Bool = false
  }

  private struct Use {
    var record: CSIRecord
    /// Nil for a target from disk, until its pod is set up.
    var volume: CSIVolume?
    var isRecorded: Bool = false
    /// The set-ups in flight, which a teardown waits for.
    var setUps: Int = 0
    var publishedAt: ContinuousClock.Instant = .now
    /// Repeats the set-up, by the name of the volume in the pod.
    var retries: [String: @Sendable () -> Void] = [:]
  }

  /// The shortest time between two calls for `requiresRepublish`.
  private static let republishInterval: Duration = .seconds(30)

  private let calls: CSICalls
  private let drivers: CSIDrivers
  private let inUse: VolumesInUse
  private let changes: ChangeFeed
  private let logger: Logger
  private var entries: [CSIVolumeID: Entry] = [:]
  private var uses: [CSITarget: Use] = [:]
  /// The cause of each wait, by pod and by the name that the volume manager uses.
  private var delays: [CSITarget: PodError] = [:]

  /// - Parameter found: The records of an earlier kubelet run.
  init(
    found: CSIRecords.Contents, calls: CSICalls, drivers: CSIDrivers, inUse: VolumesInUse,
    changes: ChangeFeed, logger: Logger
  ) {
    (self.calls, self.drivers, self.inUse) = (calls, drivers, inUse)
    (self.changes, self.logger) = (changes, logger)
    for record in found.staged {
      entries[record.volume, default: Entry(staging: record)].state.doubtStaging()
    }
    for (target, record) in found.targets {
      let isPublished = calls.records.isPublished(target, isBlock: record.isBlock)
      uses[target] = Use(record: record, isRecorded: true)
      entries[record.volume, default: Entry(staging: record)].state.add(
        target, progress: isPublished ? .done : .uncertain)
    }
  }

  /// Unstages volumes without a pod, and retries set-ups when their driver registers. Runs until
  /// cancelled.
  func run() async {
    var registrations: [String: ContinuousClock.Instant] = [:]
    await withDiscardingTaskGroup { group in
      while !Task.isCancelled {
        let version = changes.version
        for (id, entry) in entries where entry.state.targets.isEmpty && !entry.isCleaningUp {
          entries[id]?.isCleaningUp = true
          group.addTask { await self.cleanUp(id) }
        }
        let previous = exchange(&registrations, with: [:])
        for name in Set(entries.keys.map(\.driver)) {
          registrations[name] = drivers.client(of: name)?.registeredAt
        }
        for (target, use) in uses
        where registrations[use.record.volume.driver] != previous[use.record.volume.driver]
          && use.setUps == 0 && !isPublished(target)
        {
          for retry in use.retries.values { retry() }
        }
        await changes.wait(after: version)
      }
    }
  }

  func delay(ofVolume name: String, pod uid: String) -> PodError? {
    delays[CSITarget(pod: uid, name: name)]
  }

  func names(ofPod uid: String) -> [String] { uses.keys.filter { $0.pod == uid }.map(\.name) }

  /// The published volumes whose pods have been set up in this run.
  var published: [CSIVolume] { uses.filter { isPublished($0.key) }.compactMap(\.value.volume) }

  /// Returns the volume that a pod has under a name in its spec.
  func volume(named name: String, pod uid: String) -> CSIVolume? {
    uses.first { $0.key.pod == uid && $0.value.retries[name] != nil }?.value.volume
  }

  // MARK: Set-up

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

  private func isPublished(_ target: CSITarget) -> Bool {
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
        MountPoints.contains(records.stagingPath(entry.staging))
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

  // MARK: Expansion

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

  // MARK: Teardown

  /// Unpublishes a target and removes its directory, retrying until it succeeds. The unstage
  /// follows in the background.
  func tearDown(_ target: CSITarget) async throws {
    defer { delays[target] = nil }
    func explain(_ cause: String) {
      let operation =
        uses[target]?.record.isBlock == true
        ? "UnmapVolume.UnmapPodDevice" : "UnmountVolume.TearDown"
      delays[target] = PodError(
        "FailedUnmount", "\(operation) failed for volume \"\(target.name)\" : \(cause)")
    }
    var failures = 0
    unpublish: while let use = uses[target], let entry = entries[use.record.volume] {
      try Task.checkCancellation()
      let (id, version) = (use.record.volume, changes.version)
      switch entry.state.tearDown(target) {
      case _ where use.setUps > 0: break
      case .done, .conflict: break unpublish
      case .wait(let step): explain(describeWait(for: step, of: id))
      case .run(let step):
        guard let driver = drivers.client(of: id.driver) else {
          explain(Self.describeAbsence(of: id.driver))
          break
        }
        if failures == 0 { explain(describeWait(for: step, of: id)) }
        do {
          try await perform(step, of: id) { [calls] _ in
            try await calls.unpublish(target, use.record, driver)
          }
        } catch {
          failures += 1
          explain(PodError.message(of: error))
          await backOff(after: failures, driver)
        }
        continue
      }
      await changes.wait(after: version)
    }
    try await OwnThread.value { [calls] in try calls.records.remove(target) }
    if let use = uses.removeValue(forKey: target) {
      entries[use.record.volume]?.state.remove(target)
      changes.notify()
    }
    await calls.tokens.forget(target.pod)
  }

  /// Unstages a volume and withdraws it from `volumesInUse`, unless a pod wants it first.
  private func cleanUp(_ id: CSIVolumeID) async {
    var failures = 0
    while !Task.isCancelled, let entry = entries[id] {
      let version = changes.version
      switch entry.state.cleanUp() {
      case .done, .conflict:
        entries[id]?.isCleaningUp = false
        guard entry.state.isUnused else { return }
        entries[id] = nil
        return inUse.set(id, isInUse: false)
      case .wait: break
      case .run(let step):
        guard let driver = drivers.client(of: id.driver) else { break }
        do {
          try await perform(step, of: id) { [calls] _ in
            try await calls.unstage(entry.staging, driver)
          }
        } catch is CancellationError {
          return
        } catch {
          failures += 1
          logger.warning(
            "UnmountDevice failed for volume \(id.uniqueName.debugDescription): \(PodError.message(of: error).debugDescription)"
          )
          await backOff(after: failures, driver)
        }
        continue
      }
      await changes.wait(after: version)
    }
  }

  // MARK: Steps

  /// Runs a step that the state has just decided. Cancellation ends the wait, but not the step.
  private func perform(
    _ step: CSIVolumeState.Step, of id: CSIVolumeID,
    _ body: @escaping @Sendable (isolated CSIVolumes) async throws -> Void
  ) async throws {
    entries[id]?.state.begin(step)
    let finished = Signal()
    let task = Task {
      var outcome = CSIVolumeState.Outcome.unknown
      defer {
        entries[id]?.state.finish(outcome)
        entries[id]?.isChangingOwnership = false
        changes.notify()
        finished.set()
      }
      do {
        try await body(self)
        outcome = .succeeded
      } catch let rejection as CSICalls.Rejection {
        outcome = .rejected
        throw rejection
      }
    }
    await finished.wait()
    try Task.checkCancellation()
    try await task.value
  }

  /// Waits before a retry, but no longer than until the driver registers again.
  private func backOff(after failures: Int, _ driver: CSIDriverClient) async {
    let deadline = ContinuousClock.now + .seconds(StartFailures.delaySeconds(after: failures))
    while !Task.isCancelled, .now < deadline {
      let version = changes.version
      guard drivers.client(of: driver.name)?.registeredAt == driver.registeredAt else { return }
      await changes.wait(after: version, until: deadline)
    }
  }

  private func describeWait(for step: CSIVolumeState.Step, of id: CSIVolumeID) -> String {
    entries[id]?.isChangingOwnership == true
      ? "waiting for a change of the volume's ownership to fsGroup"
      : "CSI driver \(id.driver) has not responded to \(step.call) yet"
  }

  private static func describeAbsence(of driver: String) -> String {
    "driver name \(driver) not found in the list of registered CSI drivers"
  }
}
