import JSONDocument
import Keyspace
import Synchronization

/// A value derived from the objects under some key prefixes, and updated one object at a time.
protocol StoreIndex: Sendable {
  static var prefixes: [Key] { get }

  init()

  /// A bound on waiting events that follows the size of the index; `nil` keeps the initial one.
  var backlogLimit: EventBacklog.Limit? { get }

  /// Replaces the object with this key; `nil` removes it.
  mutating func set(_ key: Key, to object: JSONValue?)

  /// Returns the object to pass to `set`; `nil` if the index has no use for it.
  mutating func parse(_ bytes: [UInt8]) -> JSONValue?
}

extension StoreIndex {
  var backlogLimit: EventBacklog.Limit? { nil }

  mutating func parse(_ bytes: [UInt8]) -> JSONValue? { try? JSONValue(parsing: bytes) }

  fileprivate mutating func store(_ bytes: [UInt8]?, at key: Key) {
    let object = bytes.flatMap { parse($0) }
    set(key, to: object)
  }
}

/// Keeps a `StoreIndex` current, at a cost that depends on the changes and not on the object count.
///
/// The first read builds the index. Later reads apply the watch events that have arrived since, so
/// the store's apply thread parses nothing. A read sees the objects of one revision, which includes
/// every write that this server has committed.
final class WatchedIndex<Index: StoreIndex>: Sendable {
  private struct State {
    var index: Index = Index()
    /// The revision from which `index` was built; earlier events are already in it.
    var baseRevision: Revision?
    /// `nil` before the first read, and while the store rejects watches.
    var inbox: EventInbox?
    var isStopped: Bool = false
  }

  private let store: any EventStore
  private let limit: EventBacklog.Limit
  private let state: Mutex<State> = Mutex(State())

  /// - Parameter limit: The bound on events that wait for a read. Beyond it they are dropped, and
  ///   the next read rebuilds the index.
  init(store: any EventStore, limit: EventBacklog.Limit = .bytes(16 << 20)) {
    self.store = store
    self.limit = limit
  }

  func stop() { state.withLock { ($0.isStopped, $0.inbox) = (true, nil) } }

  /// Whether the store has published a revision that it has not yet delivered to the index.
  var isBehind: Bool {
    let received = state.withLock { $0.inbox }?.withState { $0.receivedRevision }
    return received ?? 0 < store.current().revision
  }

  /// Calls `body` under a lock. It must not keep the index, which the next change would then copy.
  func read<Result: Sendable>(_ body: (Index) -> Result) -> Result {
    state.withLock { state in
      if let events = state.inbox?.take() {
        for event in events where event.revision > state.baseRevision ?? 0 {
          state.index.store(event.kind == .put ? event.value : nil, at: event.key)
        }
      } else {
        rebuild(&state)
      }
      if let limit = state.index.backlogLimit { state.inbox?.withState { $0.limit = limit } }
      return body(state.index)
    }
  }

  private func rebuild(_ state: inout State) {
    let wasWatching = state.inbox != nil
    state.inbox = nil
    // The watches start before the snapshot is taken, so that any later write is delivered before
    // its commit returns.
    if !state.isStopped { state.inbox = follow() }
    let snapshot = store.current()
    guard wasWatching || snapshot.revision != state.baseRevision else { return }
    state.index = Index()
    state.baseRevision = snapshot.revision
    for entry in Index.prefixes.flatMap({ snapshot.entries(prefix: $0) }) {
      state.index.store(entry.value, at: entry.key)
    }
  }

  private func follow() -> EventInbox? {
    let revision = store.current().revision
    let inbox = EventInbox(
      store, prefixes: Index.prefixes, after: revision,
      into: EventBacklog(prefixes: Index.prefixes.count, after: revision, limit: limit))
    // After an error, the next read tries again.
    return inbox.startError == nil ? inbox : nil
  }
}
