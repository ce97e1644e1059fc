import ArgumentParser
import Keyspace
import LogRevert
import LogTools
import RecordedLog

/// The arguments with which `revert` selects the writes of one author.
struct RevertAuthorOptions: ParsableArguments {
  @Option(
    help: ArgumentHelp("Undo all that this user has written since --to.", valueName: "name"))
  var user: String?
  @Option(
    help: ArgumentHelp("Undo the writes of one `taffrail try` since --to.", valueName: "id"))
  var session: String?
  @Option(
    help: ArgumentHelp("Undo these writes together, such as 12,15-17.", valueName: "revisions"))
  var writes: String?

  var isSet: Bool { user != nil || session != nil || writes != nil }

  func validate() throws {
    let given = [user, session, writes].compactMap(\.self)
    guard given.count <= 1 else {
      throw ValidationError("name only one of --user, --session and --writes")
    }
    // An unset shell variable must not select anything.
    guard given != [""] else { throw ValidationError("--user, --session or --writes is empty") }
    guard writes.map({ WriteSelection(revisions: $0) != nil }) != false else {
      throw ValidationError("--writes takes revisions and ranges, such as 12,15-17")
    }
  }

  func resolve(after time: String?, namespace: String?, in log: OpenedLog) async throws
    -> RevertTargetOptions.Resolved
  {
    var start: Revision = 0
    do {
      if let time { start = try await Position.resolve(time, in: log.source).revision }
    } catch let error as LogToolError where error.kind == .compacted {
      // A time before the cluster's creation misses nothing.
      let oldest = try await log.source.moment(.latest).retained.lowerBound
      guard oldest <= 1, log.source.recording == nil else { throw error }
    }
    let since = "after revision \(start)" + (namespace.map { " in namespace \($0)" } ?? "")
    var (selection, subject) = (WriteSelection.user(user ?? ""), "of \(user ?? "") \(since)")
    if let session { (selection, subject) = (.session(session), "of session \(session) \(since)") }
    if let writes, case .revisions(let ranges) = WriteSelection(revisions: writes) {
      (selection, subject) = (.revisions(ranges), "at \(writes)")
      start = (ranges.map(\.lowerBound).min() ?? 1) - 1
    }
    let changes = try await selection.changes(in: log.source, after: start, namespace: namespace)
    let gap = user == nil ? nil : try await blindSpot(of: log, after: start, namespace: namespace)
    guard !changes.isEmpty else {
      let advice = gap ?? "`taffrail log list -o json` shows the exact authors of the others."
      throw LogToolError(TerminalText.escaped("the history has no write \(subject). \(advice)"))
    }
    return RevertTargetOptions.Resolved(
      request: .undo(changes), heading: "Undo the writes \(subject).",
      reason: "revert of the writes \(subject)", remainder: gap,
      reservation: "the user may have made other writes")
  }

  /// Returns a sentence on the writes whose user is not known; nil if there are none.
  private func blindSpot(of log: OpenedLog, after start: Revision, namespace: String?) async throws
    -> String?
  {
    guard log.source.recording != nil else {
      return namespace != nil
        ? nil : log.restrictedNamespace.map { "You may read only the history of namespace \($0)." }
    }
    var query = ChangeQuery(after: start, limit: ChangeQuery.maximumLimit)
    (query.filter.namespace, query.filter.isExternalOnly) = (namespace, true)
    query.filter.includesRoutine = false
    var count = 0
    try await log.source.forEachPage(query) { page in
      count += page.count { $0.event.evidence?.isAudited == false }
      return true
    }
    return count == 0
      ? nil
      : "The authors of \(count) other \(count == 1 ? "write" : "writes") are only inferred, "
        + "because the recorder has no audit event for them; --user leaves those alone."
  }
}
