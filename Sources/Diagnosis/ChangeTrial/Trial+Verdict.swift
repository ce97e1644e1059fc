import ChangeOwners
import ChangePlan
import KubernetesClient
import LogHistory
import LogRevert
import RecordedLog
import Synchronization

// Everything from the first write on.
extension Trial {
  /// Prints the command that undoes the writes whenever it changes.
  private final class Announcer: Sendable {
    private let last: Mutex<String?> = Mutex(nil)
    private let flags: String
    private let say: @Sendable (String) -> Void

    init(flags: String, say: @escaping @Sendable (String) -> Void) {
      (self.flags, self.say) = (flags, say)
    }

    var command: String? { last.withLock { $0 } }

    func announce(_ selection: String?) {
      guard let selection else { return }
      let command = "taffrail revert \(selection) --restart\(flags)"
      guard last.withLock({ exchange(&$0, with: command) }) != command else { return }
      say("If try is killed, this undoes the change: \(command)")
    }
  }

  /// The longest wait for a recorder to have the writes.
  private static let recorderPatience: Duration = .seconds(30)
  /// The least time that faults get to end after the rollouts of an undo.
  private static let recoveryPatience: Duration = .seconds(120)

  /// - Parameter hasWarned: Whether the plan has named the owners of the objects.
  func carryOut(
    _ plan: PlanReport?, hasWarned: Bool, with client: HTTPSClient, _ watch: TrialWatch
  ) async throws -> Ending {
    var observer = try await history.read {
      try await HarmObserver(reading: $0, gate: settings.gate.failing(from: .harm))
    }
    guard observer.unread.isEmpty else {
      throw LogToolError(
        "the change cannot be watched without reading \(observer.unread.joined(separator: ", ")), "
          + "so nothing was written; "
          + (history.isRecording
            ? "let the recorder list and record them"
            : "ask for the permission to list them wherever you may read the history; "
              + "if that is in single namespaces, -n selects one")
      )
    }
    let writes = TrialWrites(after: observer.start, needsNotes: history.isRecording)
    let limits = UndoLimits(for: self, client: client, start: observer.start)
    let announcer = Announcer(
      flags: try await history.kept().commandFlags + settings.cluster.flags, say: say)
    let proxy = try await WriteProxy(
      ProxyApplication(client: client, writes: writes, limits: limits),
      namespace: change.namespace ?? kubeconfig.namespace)
    let began = ContinuousClock.now
    var isReverted = false
    do {
      let failure = try await make(through: proxy, announcing: writes, to: announcer)
      let (found, changes) = try await read(writes)
      announcer.announce(writes.selection(found))
      if changes.isEmpty, found.missing.isEmpty {
        say(failure.map { "Failed: \($0). Nothing was written." } ?? "Kept: nothing has changed.")
        return failure == nil ? .kept : .unresolved
      }
      observer.watch(
        found, as: changes,
        accepted: plan?.consequences.findings.filter(settings.gate.accepts) ?? [])
      var result = TrialWatch.Result(failure: failure)
      if failure == nil {
        result = try await hold(changes, &observer, watch, warnsOfOwners: !hasWarned)
      }
      guard let reason = result.failure else {
        return try await keep(changes, result, observer.runsLeft)
      }
      report("Undoing, because \(reason)\(result.details.isEmpty ? "." : ":")", result.details)
      var (remainders, hasWritten) = try await undo(changes, of: writes, with: client)
      remainders += found.missing.map {
        "\($0): the recording does not show whether the change wrote it"
      }
      guard hasWritten || remainders.isEmpty else {
        report("Not undone:", remainders)
        say("Nothing was reverted. `taffrail check` and `taffrail why` show the faults.")
        return .unresolved
      }
      isReverted = remainders.isEmpty
      try Task.checkCancellation()
      observer.beginRecovery()
      say("Checking the recovery.")
      // The back-off of a crashing container is at most as long as its failure has lasted.
      let patience = min(max(Self.recoveryPatience, .now - began), settings.timeout.duration)
      let goal = WatchRules.Goal.recover(Int64(patience / .milliseconds(1)))
      let recovery = try await watch.run(&observer, goal: goal)
      return conclude(recovery, remainders, lost: observer.lostJobs)
    } catch {
      let found = try? await Task { try await writes.find(in: history.kept()) }.value
      announcer.announce(found.flatMap(writes.selection))
      say(Task.isCancelled ? "Interrupted." : "Failed: \(error)")
      guard !isReverted else {
        say("The change is reverted, but the recovery is not checked; run `taffrail check`.")
        return .unresolved
      }
      say(
        announcer.command.map {
          "The change may be in effect, and is not checked. To undo it: \($0)"
        }
          ?? "No write of the change is known; `taffrail log changes` shows any.")
      return .unresolved
    }
  }

  private func make(
    through proxy: WriteProxy, announcing writes: TrialWrites, to announcer: Announcer
  ) async throws -> String? {
    announcer.announce(writes.selection(TrialWrites.Found()))
    let follower = Task {
      while writes.needsNotes {
        try await Task.sleep(for: .seconds(1))
        let found = try? await writes.find(in: history.kept())
        announcer.announce(found.flatMap(writes.selection))
      }
    }
    let result: Result<String?, any Error>
    do { result = .success(try await make(through: proxy)) } catch { result = .failure(error) }
    follower.cancel()
    _ = await follower.result
    await proxy.stop()
    return try result.get()
  }

  private func read(_ writes: TrialWrites) async throws -> (TrialWrites.Found, [Change]) {
    let deadline = ContinuousClock.now + Self.recorderPatience
    return try await history.read { source in
      var (source, found) = (source, try await writes.find(in: source))
      while found.isIncomplete, .now < deadline {
        source = try await history.present()
        found = try await writes.find(in: source)
      }
      // Writes to an object that was already terminating would lead back to another's deletion.
      let changes = try await source.changes(of: found.events)
      return (found, changes.filter { $0.previous?.object?.meta.isBeingDeleted != true })
    }
  }

  private func hold(
    _ changes: [Change], _ observer: inout HarmObserver, _ watch: TrialWatch, warnsOfOwners: Bool
  ) async throws -> TrialWatch.Result {
    if warnsOfOwners {
      let warnings = try await history.read {
        try await UndoPreview.ownerWarnings(about: changes, in: $0, cluster: settings.cluster)
      }
      for line in warnings { say(line) }
    }
    let objects = Set(changes.requests.map(\.event.key)).count
    say(
      "Watching \(counted(objects, "written object")) and the callers, until "
        + "\(settings.duration.components.seconds) s after the rollouts.")
    return try await watch.run(&observer, goal: .hold(Int64(settings.duration / .milliseconds(1))))
  }

  private func keep(_ changes: [Change], _ result: TrialWatch.Result, _ runs: RunsLeft)
    async throws -> Ending
  {
    for job in runs.jobs {
      say("Warning: \(job) began under the change and has not ended, so it may yet fail.")
    }
    if !result.earlier.isEmpty {
      report("Failing as before the change:", TrialWatch.lines(of: result.earlier))
    }
    if let failedRuns = result.failedRuns {
      say("Warning: \(failedRuns) of the verification failed.")
    }
    let undone = try await history.read { try await $0.reversals(of: changes) }
    guard undone.isEmpty else {
      report(
        "Not in effect: another writer has put back the former state.",
        undone.map { "\($0.objectName); `taffrail log blame` names the writer" })
      return .unresolved
    }
    say(
      "Kept: the rollouts have ended without a new fault"
        + (settings.verification == nil ? "." : ", and the verification passes."))
    return .kept
  }

  /// An undo that has begun is finished, also if the task is cancelled.
  private func undo(_ changes: [Change], of writes: TrialWrites, with client: HTTPSClient)
    async throws -> (remainders: [String], hasWritten: Bool)
  {
    guard !changes.isEmpty else { return ([], false) }
    say("Reverting:")
    let undo = TrialUndo(
      history: history, client: client, cluster: settings.cluster,
      reason: "undo of \(writes.session)", timeout: settings.timeout.duration, say: say)
    return try await Task { try await undo.run(changes) }.value
  }

  private func conclude(_ recovery: TrialWatch.Result, _ remainders: [String], lost: [Subject])
    -> Ending
  {
    if !remainders.isEmpty { report("Not undone:", remainders) }
    if !lost.isEmpty {
      report(
        "Not recovered: no undo resumes a failed Job; replace it with a new one:",
        lost.map(\.description))
    }
    if let failure = recovery.failure {
      report("Not recovered: \(failure)\(recovery.details.isEmpty ? "." : ":")", recovery.details)
      say("`taffrail check` and `taffrail why` show what is left.")
      return .unresolved
    }
    guard lost.isEmpty else { return .unresolved }
    let checks =
      "no new fault is left" + (settings.verification == nil ? "" : ", and the verification passes")
    say(remainders.isEmpty ? "Undone: \(checks)." : "Partly undone: \(checks).")
    return remainders.isEmpty ? .rejected : .unresolved
  }
}
