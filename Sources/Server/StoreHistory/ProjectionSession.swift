import EventStore
import Keyspace
import LogHistory
import SecretEncryption
import Synchronization

/// A `HistorySession` on a replica's projection. SQLite runs on a thread of the session.
public final class ProjectionSession: HistorySession {
  private typealias Keys = (keyring: Keyring, destroyed: Set<KeyID>)

  public let compactedRevision: Revision
  public let newestRevision: Revision

  private let reader: HistoryReader
  private let directory: String
  /// Keeps the temporary files of a replayed log tail.
  private let replayed: FolderHistory?
  private let queue: BlockingQueue = BlockingQueue(label: "taffrail.history.read")
  /// Loaded with the first encrypted Secret.
  private let keys: Mutex<Keys?> = Mutex(nil)

  /// - Parameter directory: The data directory, which holds the Secret encryption keys.
  public init(reader: HistoryReader, directory: String, replayed: FolderHistory? = nil) {
    self.reader = reader
    self.directory = directory
    self.replayed = replayed
    compactedRevision = reader.oldestRevision
    newestRevision = reader.newestRevision
  }

  public func headers(_ scan: EventScan) async throws -> [LoggedEvent] {
    try await read { [reader] in
      var filter = HistoryFilter(
        fromRevision: scan.revisions.lowerBound, throughRevision: scan.revisions.upperBound,
        sinceMilliseconds: scan.sinceMilliseconds, untilMilliseconds: scan.untilMilliseconds,
        key: scan.key, prefixes: scan.prefixes, newestFirst: scan.newestFirst)
      filter.minimumCause = scan.minimumCause
      filter.omitsValues = true
      var events = try reader.events(filter, limit: scan.limit)
      if events.count == scan.limit, scan.key == nil, let last = events.last {
        // Completes the last transaction, whose events share one time.
        (filter.fromRevision, filter.throughRevision) = (last.revision, last.revision)
        (filter.sinceMilliseconds, filter.untilMilliseconds) = (nil, nil)
        events += try reader.events(filter, after: HistoryCursor(last), limit: 0)
      }
      return events.map(LoggedEvent.init)
    }
  }

  public func events(at revision: Revision) async throws -> [LoggedEvent] {
    try await read { [self] in
      do {
        return try reader.events(at: revision).map(decrypted)
      } catch ProjectionError.compacted, ProjectionError.future {
        return []
      }
    }
  }

  /// Returns the retained events of some revisions with their values, oldest first.
  public func events(in revisions: ClosedRange<Revision>) async throws -> [LoggedEvent] {
    try await read { [self] in
      let filter = HistoryFilter(
        fromRevision: revisions.lowerBound, throughRevision: revisions.upperBound)
      return try reader.events(filter, limit: 0).map(decrypted)
    }
  }

  public func events(of versions: [KeyVersion]) async throws -> [LoggedEvent?] {
    try await read { [self] in
      try reader.events(of: versions.map { ($0.key, $0.revision) }).map { try $0.map(decrypted) }
    }
  }

  public func lastEvent(of key: Key, notAfter revision: Revision) async throws -> LoggedEvent? {
    try await read { [self] in
      try reader.previous(of: key, before: min(revision, newestRevision) + 1).map(decrypted)
    }
  }

  public func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int)
    async throws -> [KeyVersion]
  {
    try await read { [reader] in
      try reader.versions(at: revision, from: start, to: end, limit: limit).map {
        KeyVersion(key: $0.key, revision: $0.revision)
      }
    }
  }

  public func keys(prefix: Key) async throws -> [Key] {
    try await read { [reader] in try reader.keys(prefix: prefix) }
  }

  public func revision(atMilliseconds time: UInt64) async throws -> Revision? {
    try await read { [reader] in try reader.revision(atTime: time) }
  }

  /// Counts every retained event, including the compacted ones that current objects still need.
  public func statistics() async throws -> HistoryStatistics {
    try await read { [reader] in try reader.statistics() }
  }

  private func read<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws
    -> Value
  {
    do { return try await queue.run(body) } catch let error as ProjectionError {
      throw LogToolError(error, in: directory)
    }
  }

  private func decrypted(_ stored: HistoryEvent) throws -> LoggedEvent {
    var event = LoggedEvent(stored)
    guard event.key.hasPrefix(SecretCipher.prefix), let keyID = SecretCipher.keyID(of: event.value)
    else { return event }
    let (keyring, destroyed) = try loadKeys()
    do {
      event.value = try SecretCipher.decrypt(
        event.value, key: event.key, revision: event.revision, keyring: keyring)
    } catch {
      let reason =
        switch error.cause {
        case .corrupt: "authentication failed with encryption key \(keyID)"
        case _ where destroyed.contains(keyID): SecretCipher.destroyed(keyID).message
        default: "encryption key \(keyID) is not in this directory's \(Keyring.fileName) file"
        }
      event.value = UnreadableValue(error.cause, reason).value
    }
    return event
  }

  private func loadKeys() throws -> Keys {
    if let loaded = keys.withLock({ $0 }) { return loaded }
    let record = try reader.previous(of: EncryptionRecord.key, before: .max)
    let destroyed = record.flatMap { EncryptionRecord(value: $0.value) }?.destroyed ?? []
    let loaded: Keys = (try Keyring(file: Keyring.file(in: directory)), Set(destroyed))
    keys.withLock { $0 = loaded }
    return loaded
  }
}

extension LogToolError {
  /// Describes a failure to read the projection in `directory`.
  public init(_ error: ProjectionError, in directory: String) {
    let text = "\(error)"
    self.init(text.hasPrefix(directory) ? text : "\(directory): \(text)")
  }
}

extension LoggedEvent {
  fileprivate init(_ event: HistoryEvent) {
    self.init(
      revision: event.revision, kind: event.kind, key: event.key, value: event.value,
      previousRevision: event.previousRevision, provenance: event.provenance,
      timeMilliseconds: event.timeMilliseconds, createRevision: event.createRevision)
    storedBytes += event.omittedBytes
  }
}
