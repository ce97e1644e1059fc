import ChildProcesses
import Logging

/// Unpublishing and unstaging.
extension CSIVolumes {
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
  func cleanUp(_ id: CSIVolumeID) async {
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
}
