import EtcdStore
import Keyspace
import LogHistory
import SecretEncryption

/// The history API's view of etcd: headers from the server's index, values from etcd.
public struct EtcdHistoryStore: HistoryStore {
  private let store: EtcdStore
  private let indexer: HistoryIndexer
  private let secrets: EncryptingStore

  public init(store: EtcdStore, secrets: EncryptingStore) {
    self.store = store
    self.secrets = secrets
    indexer = HistoryIndexer(store: store)
  }

  public var warnings: [String] { store.missingPrivileges.map(\.warning) }

  public func openHistory() async throws -> any HistorySession {
    let revisions = try await Self.converting { try await indexer.update() }
    return Session(
      source: self, compactedRevision: revisions.lowerBound, newestRevision: revisions.upperBound)
  }

  private static func converting<Value>(_ body: () async throws -> Value) async throws -> Value {
    do { return try await body() } catch let error as EtcdError {
      throw StoreError.unavailable(error.description)
    }
  }

  private struct Session: HistorySession {
    let source: EtcdHistoryStore
    let compactedRevision: Revision
    let newestRevision: Revision

    func headers(_ scan: EventScan) async throws -> [LoggedEvent] {
      let first = max(scan.revisions.lowerBound, compactedRevision + 1)
      let last = min(scan.revisions.upperBound, newestRevision)
      guard first <= last else { return [] }
      return await source.indexer.read { index in
        var events: [LoggedEvent] = []
        index.forEach(in: first...last, of: scan.key, newestFirst: scan.newestFirst) { change in
          if events.count >= scan.limit, events.last?.revision != change.revision { return false }
          if scan.prefixes.isEmpty || scan.prefixes.contains(where: change.key.hasPrefix) {
            events.append(LoggedEvent(change))
          }
          return true
        }
        return events
      }
    }

    func events(at revision: Revision) async throws -> [LoggedEvent] {
      guard revision <= newestRevision else { return [] }
      let changes = await source.indexer.read { index in
        var changes: [HistoryIndex.Change] = []
        index.forEach(in: revision...revision, of: nil, newestFirst: false) {
          changes.append($0)
          return true
        }
        return changes
      }
      return try await withValues(changes).compactMap(\.self)
    }

    func events(of versions: [KeyVersion]) async throws -> [LoggedEvent?] {
      let changes = await source.indexer.read { index in
        versions.map { version in
          index.last(of: version.key, notAfter: version.revision).flatMap {
            $0.revision == version.revision ? $0 : nil
          }
        }
      }
      return try await withValues(changes)
    }

    func lastEvent(of key: Key, notAfter revision: Revision) async throws -> LoggedEvent? {
      let change = await source.indexer.read {
        $0.last(of: key, notAfter: min(revision, newestRevision))
      }
      return try await withValues([change])[0]
    }

    func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int) async throws
      -> [KeyVersion]
    {
      try await source.indexer.read { index -> Result<[KeyVersion], StoreError> in
        guard min(index.firstRevision, newestRevision) <= revision else {
          return .failure(.compacted(oldest: index.firstRevision))
        }
        var versions: [KeyVersion] = []
        index.forEachKey(from: start, to: end) { key in
          if let change = index.last(of: key, notAfter: revision), change.kind == .put {
            versions.append(KeyVersion(key: key, revision: change.revision))
          }
          return versions.count < limit
        }
        return .success(versions)
      }.get()
    }

    func keys(prefix: Key) async throws -> [Key] {
      await source.indexer.read { index in
        var keys: [Key] = []
        index.forEachKey(from: prefix, to: prefix.prefixEnd) {
          keys.append($0)
          return true
        }
        return keys
      }
    }

    func revision(atMilliseconds time: UInt64) async throws -> Revision? {
      try await converting {
        try await source.indexer.revision(
          atMilliseconds: time, in: compactedRevision...newestRevision)
      }
    }

    /// Returns `nil` for a change that is compacted.
    private func withValues(_ changes: [HistoryIndex.Change?]) async throws -> [LoggedEvent?] {
      let history = source.store.history
      // A version that was written before the oldest revision is read from the state at it.
      let oldest = max(compactedRevision, history.knownOldestRevision)
      let puts = changes.compactMap(\.self).filter { $0.kind == .put }
      var entries = try await converting {
        try await history.entries(puts.map { ($0.key, max($0.revision, oldest)) })
      }[...]
      return changes.map { change in
        guard let change else { return nil }
        var event = LoggedEvent(change)
        guard change.kind == .put else { return change.revision > compactedRevision ? event : nil }
        guard case let entry?? = entries.popFirst(), entry.modRevision == change.revision else {
          return nil
        }
        if event.storedBytes == 0 { event.storedBytes = entry.value.count }
        event.value = source.secrets.readableValue(of: entry)
        return event
      }
    }
  }
}

extension LoggedEvent {
  fileprivate init(_ change: HistoryIndex.Change) {
    self.init(
      revision: change.revision, kind: change.kind, key: change.key, value: [],
      previousRevision: change.previousRevision, provenance: change.provenance,
      timeMilliseconds: change.timeMilliseconds, createRevision: change.createRevision)
    storedBytes = change.valueBytes
  }
}
