import JSONDocument
import Keyspace
import LogHistory
import RecordedLog

/// The writes of one author, which need not be one entry of `log changes`.
public enum WriteSelection: Sendable {
  /// The writes that a user made, also while impersonating another.
  case user(String)
  /// The writes with this `ClientSession` ID.
  case session(String)
  case revisions([ClosedRange<Revision>])

  /// Bounds the versions that a revert holds in memory.
  private static let limit: Int = 100_000

  /// Returns the selected writes after a revision, oldest first and with their values.
  ///
  /// - Throws: `LogToolError` for an author that a recording has only inferred.
  public func changes(in source: any LogSource, after start: Revision, namespace: String? = nil)
    async throws -> [Change]
  {
    try await source.changes(of: events(in: source, after: start, namespace: namespace))
  }

  /// As `changes`, without the values.
  package func events(in source: any LogSource, after start: Revision, namespace: String? = nil)
    async throws -> [LoggedEvent]
  {
    var query = ChangeQuery(after: start, limit: ChangeQuery.maximumLimit)
    (query.filter.namespace, query.filter.includesLeaseRenewals) = (namespace, false)
    switch self {
    case .user(let name): (query.filter.user, query.filter.isExternalOnly) = (name, true)
    case .session: query.filter.isExternalOnly = true
    case .revisions(let ranges): query.through = ranges.map(\.upperBound).max() ?? start
    }
    var found: [LoggedEvent] = []
    try await source.forEachPage(query) { page in
      found += try page.map(\.event).filter(includes)
      guard found.count > Self.limit else { return true }
      throw LogToolError("that selects more than \(Self.limit) writes; choose a later start")
    }
    return found
  }

  private func includes(_ event: LoggedEvent) throws -> Bool {
    switch self {
    case .session(let id): return event.session?.id == id
    case .revisions(let ranges):
      return ranges.contains { $0.contains(event.revision) }
    case .user(let name):
      guard let evidence = event.evidence, !evidence.isAudited else {
        return [event.provenance.user, event.provenance.impersonator].contains(
          where: name.isExactly)
      }
      guard name.isExactly(evidence.name) else { return false }
      throw LogToolError(
        TerminalText.escaped(
          "\(name) is only inferred to have written revision \(event.revision), and any user can "
            + "write under that name; give the recorder audit events, or use --change"))
    }
  }
}

extension WriteSelection {
  /// Reads a list such as `12,15-17`.
  public init?(revisions text: String) {
    var ranges: [ClosedRange<Revision>] = []
    for part in text.split(separator: ",", omittingEmptySubsequences: false) {
      let ends = part.split(separator: "-", omittingEmptySubsequences: false).map { Revision($0) }
      guard ends.count <= 2, let first = ends.first ?? nil, let last = ends.last ?? nil,
        first > 0, first <= last
      else { return nil }
      ranges.append(first...last)
    }
    self = .revisions(ranges)
  }

  /// Returns the list that `init(revisions:)` reads.
  package static func text(of revisions: Set<Revision>) -> String {
    revisions.filter { !revisions.contains($0 - 1) }.sorted().map { first in
      var last = first
      while revisions.contains(last + 1) { last += 1 }
      return first == last ? "\(first)" : "\(first)-\(last)"
    }.joined(separator: ",")
  }
}

extension LogSource {
  /// Returns writes with their values and previous values.
  package func changes(of events: [LoggedEvent]) async throws -> [Change] {
    var changes: [Change] = []
    for event in events {
      guard let change = try await lastChange(of: event.key, notAfter: event.revision),
        change.event.revision == event.revision
      else {
        throw LogToolError("revision \(event.revision) has been compacted", kind: .compacted)
      }
      changes.append(change)
    }
    return changes
  }
}
