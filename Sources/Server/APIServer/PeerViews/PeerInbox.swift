import Keyspace
import Synchronization

/// Holds the store's events for a `PeerFeed`, so that the apply thread parses nothing.
final class PeerInbox: WatchSink {
  private struct State {
    /// Nil once the watch has ended or the bound was exceeded.
    var events: [Event]? = []
    var received: Revision
    var processed: Revision
    var isProcessing: Bool = false
  }

  private static let maximumEvents: Int = 50_000

  /// Yields when there is work for `process`.
  let arrivals: AsyncStream<Void>
  private let arrived: AsyncStream<Void>.Continuation
  private let state: Mutex<State>

  init(after revision: Revision) {
    state = Mutex(State(received: revision, processed: revision))
    (arrivals, arrived) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
  }

  /// The revision through which all events are processed. Writes to other resources advance it.
  var revision: Revision { state.withLock { $0.processed } }

  func receive(_ events: [Event], upTo revision: Revision) {
    state.withLock { state in
      state.received = max(state.received, revision)
      state.events? += events
      if state.events?.count ?? 0 > Self.maximumEvents { state.events = nil }
      if state.events?.isEmpty == true, !state.isProcessing { state.processed = state.received }
    }
    if !events.isEmpty { arrived.yield() }
  }

  func end(_ error: StoreError) {
    state.withLock { $0.events = nil }
    arrived.yield()
  }

  /// Ends `arrivals`.
  func close() { arrived.finish() }

  /// Passes the waiting events to `body`. Calls must not overlap.
  ///
  /// - Returns: False if events were lost.
  func process(_ body: ([Event]) -> Void) -> Bool {
    let batch: (events: [Event], revision: Revision)? = state.withLock { state in
      guard let events = state.events else { return nil }
      (state.events, state.isProcessing) = ([], true)
      return (events, state.received)
    }
    guard let batch else { return false }
    if !batch.events.isEmpty { body(batch.events) }
    state.withLock { state in
      state.isProcessing = false
      state.processed = state.events?.isEmpty == true ? state.received : batch.revision
    }
    return true
  }
}
