import Logging

/// Drives the `CSIVolumeState` of every CSI volume on the node.
///
/// A step runs in a task of its own until the driver responds or the deadline passes, even if its
/// pod is deleted meanwhile: the opposite call must not overtake it.
actor CSIVolumes {
  struct Entry {
    var state: CSIVolumeState = CSIVolumeState()
    /// Determines the staging path. Fixed by the volume's first target.
    var staging: CSIRecord
    /// Whether the last stage left a mount at the staging path.
    var hasStagingMount: Bool = false
    var isChangingOwnership: Bool = false
    var isCleaningUp: Bool = false
  }

  struct Use {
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

  let calls: CSICalls
  let drivers: CSIDrivers
  let inUse: VolumesInUse
  let changes: ChangeFeed
  let logger: Logger
  var entries: [CSIVolumeID: Entry] = [:]
  var uses: [CSITarget: Use] = [:]
  /// The cause of each wait, by pod and by the name that the volume manager uses.
  var delays: [CSITarget: PodError] = [:]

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

  /// Runs a step that the state has just decided. Cancellation ends the wait, but not the step.
  func perform(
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
  func backOff(after failures: Int, _ driver: CSIDriverClient) async {
    let deadline = ContinuousClock.now + .seconds(StartFailures.delaySeconds(after: failures))
    while !Task.isCancelled, .now < deadline {
      let version = changes.version
      guard drivers.client(of: driver.name)?.registeredAt == driver.registeredAt else { return }
      await changes.wait(after: version, until: deadline)
    }
  }

  func describeWait(for step: CSIVolumeState.Step, of id: CSIVolumeID) -> String {
    entries[id]?.isChangingOwnership == true
      ? "waiting for a change of the volume's ownership to fsGroup"
      : "CSI driver \(id.driver) has not responded to \(step.call) yet"
  }

  static func describeAbsence(of driver: String) -> String {
    "driver name \(driver) not found in the list of registered CSI drivers"
  }
}
