import JSONDocument
import Keyspace
import Synchronization

/// A value derived from the objects under some key prefixes, and updated one object at a time.
protocol StoreIndex: Sendable {
  static var prefixes: [Key] { get }

  init()

  /// Replaces the object with this key; `nil` removes it.
  mutating func set(_ key: Key, to object: JSONValue?)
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
    var handles: [any WatchHandle] = []
    var isStopped: Bool = false

    mutating func cancelWatches() {
      for handle in handles { handle.cancel() }
      (handles, inbox) = ([], nil)
    }
  }

  private let store: any EventStore
  private let maximumPendingBytes: Int
  private let state: Mutex<State> = Mutex(State())

  /// - Parameter maximumPendingBytes: The bound on events that wait for a read. Beyond it they are
  ///   dropped, and the next read rebuilds the index.
  init(store: any EventStore, maximumPendingBytes: Int = 16 << 20) {
    self.store = store
    self.maximumPendingBytes = maximumPendingBytes
  }

  func stop() {
    state.withLock { state in
      state.isStopped = true
      state.cancelWatches()
    }
  }

  /// Calls `body` under a lock. It must not keep the index, which the next change would then copy.
  func read<Result: Sendable>(_ body: (Index) -> Result) -> Result {
    state.withLock { state in
      if let events = state.inbox?.take() {
        for event in events where event.revision > state.baseRevision ?? 0 {
          state.index.set(event.key, to: event.kind == .put ? Self.parse(event.value) : nil)
        }
      } else {
        rebuild(&state)
      }
      return body(state.index)
    }
  }

  private func rebuild(_ state: inout State) {
    let wasWatching = state.inbox != nil
    state.cancelWatches()
    // The watches start before the snapshot is taken, so that any later write is delivered before
    // its commit returns.
    if !state.isStopped { watch(&state) }
    let snapshot = store.current()
    guard wasWatching || snapshot.revision != state.baseRevision else { return }
    state.index = Index()
    state.baseRevision = snapshot.revision
    for entry in Index.prefixes.flatMap({ snapshot.entries(prefix: $0) }) {
      state.index.set(entry.key, to: Self.parse(entry.value))
    }
  }

  private func watch(_ state: inout State) {
    let inbox = EventInbox(watches: Index.prefixes.count, maximumBytes: maximumPendingBytes)
    let revision = store.current().revision
    for (number, prefix) in Index.prefixes.enumerated() {
      let sink = EventInbox.Sink(inbox: inbox, number: number)
      guard let handle = try? store.watch(prefix: prefix, after: revision, sink: sink) else {
        // The next read tries again.
        return state.cancelWatches()
      }
      state.handles.append(handle)
    }
    state.inbox = inbox
  }

  private static func parse(_ bytes: [UInt8]) -> JSONValue? { try? JSONValue(parsing: bytes) }
}

/// The unread events of several watches.
private final class EventInbox: Sendable {
  final class Sink: WatchSink {
    private let inbox: EventInbox
    private let number: Int

    init(inbox: EventInbox, number: Int) {
      self.inbox = inbox
      self.number = number
    }

    func receive(_ events: [Event], upTo revision: Revision) {
      inbox.append(events, upTo: revision, of: number)
    }

    func end(_ error: StoreError) { inbox.state.withLock { $0.events = nil } }
  }

  private struct State {
    /// `nil` once a watch has ended or the bound was exceeded.
    var events: [Event]? = []
    var bytes: Int = 0
    /// The revision through which each watch has delivered.
    var progress: [Revision]
  }

  private let maximumBytes: Int
  private let state: Mutex<State>

  init(watches: Int, maximumBytes: Int) {
    self.maximumBytes = maximumBytes
    state = Mutex(State(progress: Array(repeating: 0, count: watches)))
  }

  /// Removes and returns the events through the revision that all watches have reached, in order
  /// for each key. Returns `nil` if events were lost.
  func take() -> [Event]? {
    state.withLock { state in
      guard let events = state.events, !events.isEmpty else { return state.events }
      let reached = state.progress.min() ?? 0
      let later = events.filter { $0.revision > reached }
      (state.events, state.bytes) = (later, Self.size(of: later))
      return events.filter { $0.revision <= reached }
    }
  }

  private func append(_ events: [Event], upTo revision: Revision, of watch: Int) {
    state.withLock { state in
      state.progress[watch] = revision
      guard !events.isEmpty, state.events != nil else { return }
      state.bytes += Self.size(of: events)
      if state.bytes > maximumBytes { state.events = nil } else { state.events? += events }
    }
  }

  private static func size(of events: [Event]) -> Int {
    events.reduce(0) { $0 + $1.key.bytes.count + $1.value.count + ($1.previous?.value.count ?? 0) }
  }
}
