import CauseSearch
import ChangeOwners
import ClusterChecks
import Keyspace
import LogRevert
import LogTools
import RecordedLog
import UserText

/// Finds the changes behind incidents and losses.
struct CauseLookup: Sendable {
  /// A fault that was seen within this time of the last write is asked about in the present.
  private static let lagMilliseconds: Int64 = 10_000
  /// The longest time from the start of a fault until a follower sees it.
  private static let sightingMilliseconds: Int64 = 60_000

  let source: any LogSource
  let target: CommandTarget

  static func whyCommand(for incident: Incident, flags: String) -> String {
    ObjectReference(key: incident.root.subject.key).map {
      "taffrail why " + ShellWord.quoted($0.description) + flags
    } ?? ""
  }

  /// - Parameter seen: A moment at which it had its fault.
  func explanation(of incident: Incident, seen: Incident.Moment) async -> Explanation {
    var found = Explanation()
    found.whyCommand = Self.whyCommand(for: incident, flags: source.commandFlags)
    guard !incident.root.subject.name.isEmpty else { return found }
    do {
      try await add(answer(for: incident, seen: seen), of: incident, to: &found)
    } catch {
      (found.limits, found.hasFailed) = (["\(error)."], true)
    }
    if incident.search.time == nil, incident.isUnposted || incident.isPending {
      await addBounds(of: incident, to: &found)
    }
    return found
  }

  private func answer(for incident: Incident, seen: Incident.Moment) async throws -> Answer {
    var (subject, question) = (incident.root.subject, Question(finding: incident.search.finding))
    question.cluster = target
    if incident.awaitsPods, let workload = incident.root.dependencies.first {
      (subject, question.finding, question.isKnownToFail) = (workload, nil, true)
    }
    guard let object = ObjectReference(key: subject.key) else {
      throw LogToolError("\(subject) is no object")
    }
    func answer(at revision: Revision) async throws -> Answer {
      try await UndoAdvisor().diagnosis(of: object, at: revision, question, in: source).answer
    }
    if incident.end == nil,
      try await source.moment(.latest).timeMilliseconds ?? 0 < seen.time + Self.lagMilliseconds
    {
      let present = try await answer(at: .max)
      // Otherwise the fault may have been repaired since the check.
      if present.failure != nil { return present }
    }
    return try await answer(at: seen.revision)
  }

  private func add(_ answer: Answer, of incident: Incident, to found: inout Explanation) async {
    (found.origin, found.isProven) = (answer.origin, answer.verdict == .proven)
    (found.limits, found.suspects) = (answer.limits, answer.suspects.map(\.change))
    (found.paths, found.field) = (answer.paths.map(\.json), answer.field)
    found.failure = answer.failure.map {
      answer.subject == incident.root.subject ? $0 : "\(answer.subject): \($0)"
    }
    // A pod that is only assumed to fail is too little evidence for an undo.
    if found.isProven || !incident.awaitsPods {
      (found.undoCommand, found.revertCommand) = (answer.lastingCommand, answer.undo?.command)
      found.undoNotes = answer.undoNotes + answer.companionNotes
      if let later = answer.laterEdit?.event, found.undoCommand == found.revertCommand,
        found.undoCommand != nil
      {
        found.undoNotes.insert(
          "Write \(later.revision) by \(later.who) has changed it again, so this may need --overwrite, which discards that.",
          at: 0)
      }
    }
    guard let write = answer.change?.event else { return }
    found.change =
      (try? await source.lastChange(of: write.key, notAfter: write.revision)) ?? answer.change
    found.cause = write.revision
    // Other runs are delimited by time, and may join unrelated commands.
    if answer.origin?.author == .owner,
      let run = try? await source.changeSet(containing: write.revision)
    {
      found.cause = run.firstRevision
    }
    if source.recording != nil, found.change?.previous?.isRedacted == true,
      found.undoCommand == found.revertCommand
    {
      (found.undoCommand, found.revertCommand) = (nil, nil)
      found.undoNotes = ["The recording has no Secret values; restore it from its source."]
    }
  }

  /// Finds the writes that began and ended it, so that every follower gives the same times.
  private func addBounds(of incident: Incident, to found: inout Explanation) async {
    guard let finding = incident.search.finding else { return }
    func moment(_ revision: Revision?) async -> Incident.Moment? {
      guard let revision, let time = try? await source.moment(.revision(revision)).timeMilliseconds
      else { return nil }
      return Incident.Moment(revision: revision, time: Int64(clamping: time))
    }
    let sighting = incident.handle.sighting
    // Clients can be cut off before the root shows it, as when old pods stop before new ones fail.
    let effect = incident.findings.first {
      Urgency(of: [$0]) == .outage && !$0.isSameFault(as: finding)
    }
    var onsets: [Incident.Moment] = []
    for each in [finding, effect].compactMap(\.self) where !each.check.isEmpty {
      if let onset = await moment(try? await source.onset(of: each, at: incident.opened.revision)),
        incident.search.seeksStart || sighting.time - onset.time < Self.sightingMilliseconds
      {
        onsets.append(onset)
      }
    }
    if let onset = onsets.min(by: { $0.revision < $1.revision }) {
      found.start = onset
      found.firstWritten = (try? await source.changes(at: onset.revision))?.first?.event.key
    }
    if incident.search.seeksEnd, let bound = incident.end, sighting.revision < bound.revision {
      found.end = await moment(
        try? await source.end(of: finding, in: sighting.revision...bound.revision))
    }
  }

  /// Returns the notice of some losses of one kind, with the first one's undo.
  func notice(of losses: [LossTracker.Loss]) async -> Alert {
    var alert = Alert(losses)
    guard let (finding, write) = losses.first.map({ ($0.finding, $0.write) }),
      let change = try? await source.lastChange(of: write.key, notAfter: write.revision)
    else { return alert }
    // A controller may only have carried out the deletion of a namespace or an owner.
    var request = change
    if !write.isExternal,
      let first = try? await source.causes(of: write.revision, key: write.key).externalChange?.event
    {
      request = (try? await source.lastChange(of: first.key, notAfter: first.revision)) ?? change
    }
    alert.change = request
    alert.origin = try? await Ownership(in: source).origin(of: request)
    // No revert brings data or a status back, and an owner would repeat the change.
    guard !finding.kind.has(.destroysData),
      write.isExternal, write.provenance.subresource != "status", alert.origin?.author != .owner
    else { return alert }
    let flags = source.revertFlags(for: target)
    alert.revertCommand = try? await UndoAdvice(undoing: change, isSuspect: false, in: source)
      .adding(flags: flags).command
    alert.undoCommand = alert.revertCommand
    if alert.undoCommand != nil, !flags.isEmpty {
      alert.undoNotes = [target.instruction].compactMap(\.self)
    }
    if losses.contains(where: { $0.write.revision != write.revision }) {
      alert.undoNotes.append("For the other objects, see `taffrail log changes`.")
    }
    return alert
  }
}
