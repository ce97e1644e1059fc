import Keyspace
import NIOCore
import Synchronization

/// Returns false if a watcher's client has read what it was sent. Otherwise calls `resume` once it has.
package typealias WatchBackpressure = @Sendable (_ resume: @escaping @Sendable () -> Void) -> Bool

/// Carries events from the replica's apply thread to one watcher's event loop, in order and with
/// a bound: a watcher that falls too far behind ends after the events that were queued.
final class WatchPump: WatchSink {
  enum Delivery: Sendable {
    case events([Event], upTo: Revision)
    case end(StoreError)
    /// The watcher did not keep up.
    case overflow
  }

  private struct State {
    var events: [Event] = []
    var upTo: Revision = 0
    var end: Delivery?
    var isScheduled = false
    /// Whether `deliver` is running; maintained only with `skip`.
    var isDelivering = false
    var isCancelled = false
    var handle: (any WatchHandle)?
  }

  /// More than a list of a large cluster's pods changing at once.
  static let maximumQueuedEvents = 20_000

  let partition: WatchPartition?
  let replayPolicy: ReplayPolicy
  private let state = Mutex(State())
  private let loop: any EventLoop
  /// Says when to deliver; nil: at once.
  private let pacer: WatchPacer?
  private let deliver: @Sendable (Delivery) -> Void
  private let skip: (@Sendable (Revision) -> Void)?
  private let backpressure: WatchBackpressure?

  /// - Parameters:
  ///   - skip: Called on the apply thread in place of an empty delivery, if no other is pending.
  ///   - deliver: called on `loop`, one delivery at a time.
  init(
    loop: any EventLoop, pacer: WatchPacer? = nil, partition: WatchPartition? = nil,
    replayPolicy: ReplayPolicy = ReplayPolicy(), backpressure: WatchBackpressure? = nil,
    skip: (@Sendable (Revision) -> Void)? = nil, deliver: @escaping @Sendable (Delivery) -> Void
  ) {
    self.partition = partition
    self.replayPolicy = replayPolicy
    self.backpressure = backpressure
    self.skip = skip
    self.loop = loop
    self.pacer = pacer
    self.deliver = deliver
  }

  func attach(_ handle: any WatchHandle) {
    let isCancelled = state.withLock { state in
      state.handle = handle
      return state.isCancelled
    }
    if isCancelled { handle.cancel() }
  }

  func cancel() {
    let handle = state.withLock { state in
      state.isCancelled = true
      state.events = []
      let handle = state.handle
      state.handle = nil
      return handle
    }
    handle?.cancel()
  }

  func receive(_ events: [Event], upTo revision: Revision) {
    if let skip, events.isEmpty,
      state.withLock({ !$0.isScheduled && !$0.isDelivering && !$0.isCancelled && $0.end == nil })
    {
      return skip(revision)
    }
    var overflowed: (any WatchHandle)?
    defer { overflowed?.cancel() }
    enqueue { state in
      // An empty queue takes any batch, so that a watch that resumes makes progress.
      if !state.events.isEmpty, state.events.count + events.count > Self.maximumQueuedEvents {
        state.end = .overflow
        overflowed = state.handle
      } else {
        state.events.append(contentsOf: events)
        state.upTo = max(state.upTo, revision)
      }
    }
  }

  func whenReady(_ resume: @escaping @Sendable () -> Void) {
    loop.execute {
      self.drain()
      if self.backpressure?(resume) != true { resume() }
    }
  }

  func end(_ error: StoreError) { enqueue { $0.end = $0.end ?? .end(error) } }

  private func enqueue(_ change: (inout State) -> Void) {
    let isFirst = state.withLock { state in
      guard !state.isCancelled, state.end == nil else { return false }
      change(&state)
      guard !state.isScheduled else { return false }
      state.isScheduled = true
      return true
    }
    guard isFirst else { return }
    if let pacer { pacer.request(self) } else { loop.execute { self.drain() } }
  }

  /// Delivers the queued events and the store's progress since the last of them; on the loop.
  func deliverProgress() {
    let revision = state.withLock { $0.handle }?.deliveredRevision ?? 0
    state.withLock { state in
      // After an overflow, events before that revision are missing.
      if state.end == nil { state.upTo = max(state.upTo, revision) }
    }
    drain()
  }

  /// Delivers what there is; on the loop.
  func drain() {
    let (events, upTo, end) = state.withLock { state in
      state.isScheduled = false
      if state.isCancelled { return ([Event](), Revision(0), Delivery?.none) }
      state.isDelivering = skip != nil
      let events = state.events
      state.events = []
      return (events, state.upTo, state.end)
    }
    if upTo > 0 { deliver(.events(events, upTo: upTo)) }
    if skip != nil { state.withLock { $0.isDelivering = false } }
    if let end {
      deliver(end)
      cancel()
    }
  }
}
