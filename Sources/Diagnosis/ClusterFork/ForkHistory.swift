import Keyspace
import LogHistory

/// The history of a fork at one moment: the state that it copied, and its own writes.
struct ForkHistory: HistoryStore, HistorySession {
  let newestRevision: Revision
  private let base: KeyspaceSnapshot
  private let writes: [LoggedEvent]
  private let versions: [Key: [LoggedEvent]]
  /// The keys that were written and that `base` lacks, sorted.
  private let added: [Key]

  var compactedRevision: Revision { base.revision }

  init(base: KeyspaceSnapshot, events: [Event]) {
    self.base = base
    writes = events.map { event in
      LoggedEvent(
        revision: event.revision, kind: event.kind, key: event.key,
        value: event.kind == .put ? event.value : [],
        previousRevision: event.previous?.modRevision ?? 0, provenance: event.provenance,
        timeMilliseconds: event.timeMilliseconds,
        createRevision: event.previous?.createRevision ?? event.revision)
    }
    versions = Dictionary(grouping: writes, by: \.key)
    added = versions.keys.filter { base.get($0) == nil }.sorted()
    newestRevision = events.last?.revision ?? base.revision
  }

  func openHistory() -> any HistorySession { self }

  func headers(_ scan: EventScan) -> [LoggedEvent] {
    var found = (scan.key.map { versions[$0] ?? [] } ?? writes).filter {
      scan.revisions.contains($0.revision)
    }
    if scan.newestFirst { found.reverse() }
    guard found.count > scan.limit else { return found }
    let last = found[max(scan.limit, 1) - 1].revision
    return found.prefix(scan.limit) + found.dropFirst(scan.limit).prefix { $0.revision == last }
  }

  func events(at revision: Revision) -> [LoggedEvent] { writes.filter { $0.revision == revision } }

  func events(of versions: [KeyVersion]) -> [LoggedEvent?] {
    versions.map { version in
      lastEvent(of: version.key, notAfter: version.revision).flatMap {
        $0.revision == version.revision ? $0 : nil
      }
    }
  }

  func lastEvent(of key: Key, notAfter revision: Revision) -> LoggedEvent? {
    if let written = versions[key]?.last(where: { $0.revision <= revision }) { return written }
    guard let entry = base.get(key), entry.modRevision <= revision else { return nil }
    return LoggedEvent(
      revision: entry.modRevision, kind: .put, key: key, value: entry.value, previousRevision: 0,
      provenance: Provenance(user: "", verb: ""), timeMilliseconds: 0,
      createRevision: entry.createRevision)
  }

  func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int) -> [KeyVersion] {
    let copied = base.range(from: start, to: end, limit: limit + versions.count).map(\.key)
    let keys = copied + added.filter { key in key >= start && end.map { key < $0 } ?? true }
    let existing = keys.sorted().lazy.compactMap { lastEvent(of: $0, notAfter: revision) }
    return existing.filter { $0.kind == .put }.prefix(limit).map(\.version)
  }

  func keys(prefix: Key) -> [Key] {
    (base.entries(prefix: prefix).map(\.key) + added.filter { $0.hasPrefix(prefix) }).sorted()
  }

  func revision(atMilliseconds time: UInt64) -> Revision? {
    writes.last { $0.timeMilliseconds <= time }?.revision
  }
}
