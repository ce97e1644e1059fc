import Keyspace
import LogHistory
import Synchronization

/// A session that gives each event of a recording its evidence, and its user if that was observed.
package final class RecordingSession: HistorySession, HistoryStore {
  private typealias Authors = [Revision: ObservedAuthors.Author]

  private static let cachedBuckets: Int = 256

  package let compactedRevision: Revision
  package var newestRevision: Revision { base.newestRevision }

  let start: Revision
  private let base: any HistorySession
  private let buckets: Mutex<[Revision: Authors]> = Mutex([:])

  /// - Parameter start: The first complete state. Earlier ones hold part of the first list.
  package init(_ base: any HistorySession, start: Revision) {
    self.base = base
    self.start = start
    compactedRevision = max(base.compactedRevision, start)
  }

  package func openHistory() -> any HistorySession { self }

  package func headers(_ scan: EventScan) async throws -> [LoggedEvent] {
    try await completed(base.headers(scan)).compactMap(\.self)
  }

  package func events(at revision: Revision) async throws -> [LoggedEvent] {
    try await completed(base.events(at: revision)).compactMap(\.self)
  }

  package func events(of versions: [KeyVersion]) async throws -> [LoggedEvent?] {
    try await completed(base.events(of: versions))
  }

  package func lastEvent(of key: Key, notAfter revision: Revision) async throws -> LoggedEvent? {
    try await completed([base.lastEvent(of: key, notAfter: revision)])[0]
  }

  package func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int)
    async throws -> [KeyVersion]
  {
    try await base.versions(at: revision, from: start, to: end, limit: limit)
  }

  package func keys(prefix: Key) async throws -> [Key] { try await base.keys(prefix: prefix) }

  package func revision(atMilliseconds time: UInt64) async throws -> Revision? {
    try await base.revision(atMilliseconds: time)
  }

  /// Returns the last `limit` retained versions of an internal key in a range, oldest first.
  func records<Record: RecordingRecord>(
    of key: Key, from first: Revision = 0, through last: Revision = .max, limit: Int
  ) async throws -> [Record] {
    let (first, last) = (max(first, compactedRevision + 1), min(last, newestRevision))
    guard first <= last else { return [] }
    var scan = EventScan(revisions: first...last, newestFirst: true, limit: limit)
    scan.key = key
    let versions = try await base.headers(scan).reversed().map {
      KeyVersion(key: key, revision: $0.revision)
    }
    return try await base.events(of: versions).compactMap(\.self).map {
      try Record(stored: $0.value)
    }
  }

  func completed(_ events: [LoggedEvent?]) async throws -> [LoggedEvent?] {
    var events = events
    // In this order each bucket is loaded once.
    for index in events.indices.sorted(by: { events[$0]?.revision ?? 0 < events[$1]?.revision ?? 0 }
    ) {
      guard var event = events[index], let evidence = Evidence(stored: event.provenance.agent)
      else { continue }
      // A field manager may look like a client session.
      (event.evidence, event.session, event.provenance.agent) = (evidence, nil, evidence.name)
      if let author = try await authors(around: event.revision)[event.revision] {
        event.attribute(to: author)
      }
      events[index] = event
    }
    return events
  }

  private func authors(around revision: Revision) async throws -> Authors {
    let span = ObservedAuthors.span
    let bucket = revision / span
    if let cached = buckets.withLock({ $0[bucket] }) { return cached }
    let batches: [ObservedAuthors] = try await records(
      of: ObservedAuthors.key(ofBucket: bucket), from: bucket * span,
      through: (bucket + span) * span, limit: Int(4 * span))
    var authors: Authors = [:]
    for group in batches.flatMap(\.groups) {
      for each in group.revisions { authors[each] = group.author.user.isEmpty ? nil : group.author }
    }
    buckets.withLock { [authors] buckets in
      if buckets.count >= Self.cachedBuckets { buckets.removeAll() }
      buckets[bucket] = authors
    }
    return authors
  }
}

extension LoggedEvent {
  fileprivate mutating func attribute(to author: ObservedAuthors.Author) {
    let wasExternal = isExternal
    evidence?.isAudited = true
    provenance = Provenance(
      user: author.user, impersonator: author.impersonator, agent: author.agent, verb: author.verb,
      subresource: author.subresource, cause: provenance.cause)
    isEviction = author.subresource == "eviction"
    // The cause was inferred for a controller.
    if isExternal, !wasExternal { provenance.cause = 0 }
  }
}
