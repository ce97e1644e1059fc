import ClusterChecks
import Foundation
import Keyspace
import LogHistory
import LogRevert
import Synchronization

/// Finds the writes of one `try` in the history, and no others.
///
/// A Taffrail server logs the session that the proxy adds to each write, even if the response is
/// lost. A recording has only the resource versions, which the proxy notes.
final class TrialWrites: Sendable {
  struct Found: Sendable {
    /// Oldest first, without their values.
    var events: [LoggedEvent] = []
    /// The objects that were or may have been written, and whose writes the history lacks.
    var missing: [Subject] = []
    /// Whether a later look may find some of `missing`.
    var isIncomplete: Bool = false
  }

  let session: String = "try-" + UUID().uuidString.suffix(12).lowercased()
  /// The revision before the first write.
  let start: Revision
  let needsNotes: Bool
  /// One entry for each write, which the command's time limit bounds.
  private let notes: Mutex<[NotedWrite]> = Mutex([])

  init(after start: Revision, needsNotes: Bool) {
    (self.start, self.needsNotes) = (start, needsNotes)
  }

  func note(_ writes: [NotedWrite]) { notes.withLock { $0 += writes } }

  func find(in source: any LogSource) async throws -> Found {
    let noted = notes.withLock { $0 }
    guard needsNotes else {
      let events = try await WriteSelection.session(session).events(in: source, after: start)
      if events.isEmpty { try await requireNoEffect(of: noted, in: source) }
      return Found(events: events)
    }
    guard !noted.isEmpty else { return Found() }
    var query = ChangeQuery(after: start, limit: ChangeQuery.maximumLimit)
    query.filter.resources = Set(noted.map(\.subject.resource))
    var recorded = Dictionary(noted.map { ($0.subject.key, [LoggedEvent]()) }) { first, _ in first }
    try await source.forEachPage(query) { page in
      for event in page.map(\.event) { recorded[event.key]?.append(event) }
      return true
    }
    return Self.match(noted, among: recorded)
  }

  /// Throws if a write has reached the log without its session, as through a gateway.
  private func requireNoEffect(of noted: [NotedWrite], in source: any LogSource) async throws {
    for write in noted where write.effect != .unknown {
      var revision = Revision.max
      if case .stored(let version) = write.effect { revision = version }
      guard
        let event = try await source.lastChange(of: write.subject.key, notAfter: revision)?.event,
        event.revision > start, event.session == nil, event.isExternal || event.isDeletion
      else { continue }
      throw LogToolError(
        "\(write.subject) was written at revision \(event.revision) without the header "
          + "Kubectl-Session, so the change cannot be told from others; let any gateway pass it on")
    }
  }

  static func match(_ noted: [NotedWrite], among recorded: [Key: [LoggedEvent]]) -> Found {
    var (found, matched): (Found, Set<LoggedEvent>) = (Found(), [])
    for write in noted {
      if let event = write.match(in: recorded[write.subject.key] ?? []) {
        matched.insert(event)
      } else {
        found.missing.append(write.subject)
        found.isIncomplete = found.isIncomplete || write.effect != .unknown
      }
    }
    found.events = matched.sorted { $0.revision < $1.revision }
    return found
  }

  /// The arguments of `revert` that select the writes; nil until they are known.
  func selection(_ found: Found) -> String? {
    guard needsNotes else { return "--session \(session) --to \(start)" }
    let revisions = Set(found.events.map(\.revision))
    return revisions.isEmpty ? nil : "--writes \(WriteSelection.text(of: revisions))"
  }
}
