import Keyspace

/// The storage behind the history API. `HistoryQueries` adds filters, paging, access control and
/// redaction.
public protocol HistoryStore: Sendable {
  /// Opens a view that includes every write committed before the call.
  func openHistory() async throws -> any HistorySession
  /// Faults of the history's maintenance that leave the server able to serve. Anonymous clients may
  /// read them.
  var warnings: [String] { get }
}

extension HistoryStore {
  public var warnings: [String] { [] }
}

/// A view of the retained history, used by one task at a time.
///
/// Methods must not block the calling thread. They return Secrets decrypted; a value that cannot be
/// decrypted is an `UnreadableValue` placeholder. They throw `LogToolError` or `StoreError`.
public protocol HistorySession: Sendable {
  /// Every event after this revision is retained, as is the state at it. 0 before any compaction.
  var compactedRevision: Revision { get }
  var newestRevision: Revision { get }

  /// Returns events in the order of `scan`, with `storedBytes` set. Values may be left out.
  ///
  /// The result ends with a whole transaction, and is shorter than `scan.limit` only at the end
  /// of the range.
  func headers(_ scan: EventScan) async throws -> [LoggedEvent]
  /// Returns the events of one transaction in their order; empty if it is not retained.
  func events(at revision: Revision) async throws -> [LoggedEvent]
  /// Returns the event that wrote each version; nil for one that is not retained.
  func events(of versions: [KeyVersion]) async throws -> [LoggedEvent?]
  /// Returns the last put or delete of `key` at or before `revision`.
  func lastEvent(of key: Key, notAfter revision: Revision) async throws -> LoggedEvent?
  /// Returns the first `limit` keys in `start..<end` that existed at `revision`, in key order.
  func versions(at revision: Revision, from start: Key, to end: Key?, limit: Int) async throws
    -> [KeyVersion]
  /// Returns the keys with `prefix` that have a retained version, deleted ones included, in order.
  func keys(prefix: Key) async throws -> [Key]
  /// Returns the last revision written at or before a time; nil if none is retained.
  func revision(atMilliseconds time: UInt64) async throws -> Revision?
}

/// One version of a key, named by the revision that wrote it.
public struct KeyVersion: Sendable, Hashable {
  public var key: Key
  public var revision: Revision

  public init(key: Key, revision: Revision) {
    self.key = key
    self.revision = revision
  }
}

/// A range of events to read. A store must apply `key`; the other conditions are hints, which the
/// caller checks again.
public struct EventScan: Sendable {
  public var revisions: ClosedRange<Revision>
  public var newestFirst: Bool
  public var limit: Int
  public var key: Key?
  /// Keys with one of these prefixes; empty for all keys.
  public var prefixes: [Key] = []
  public var sinceMilliseconds: UInt64?
  public var untilMilliseconds: UInt64?
  /// Events whose cause is this revision or a later one.
  public var minimumCause: Revision?

  public init(revisions: ClosedRange<Revision>, newestFirst: Bool = false, limit: Int) {
    self.revisions = revisions
    self.newestFirst = newestFirst
    self.limit = limit
  }
}
