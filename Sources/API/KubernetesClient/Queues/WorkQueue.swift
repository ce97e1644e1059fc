import NIOConcurrencyHelpers

/// A queue of keys for reconcilers; `WorkQueueState` says in which order. Adding never blocks.
public final class WorkQueue<Key: Hashable & Sendable>: Sendable {
  public typealias Item = WorkQueueState<Key>.Item

  private struct State {
    var core = WorkQueueState<Key>()
    var waiters: [(id: UInt64, continuation: CheckedContinuation<Item?, Never>)] = []
    var nextWaiter: UInt64 = 0
    /// The running reconciles; at most one per worker.
    var reconciliations: [Key: Reconciliation] = [:]
    var timers: QueueTimers = QueueTimers()
    var isShutDown = false
    /// Keys from the time on standby; see `StandbyQueues`.
    var backlog: Backlog<Key>?
    var hasWorkers = false
  }

  private let state = NIOLockedValueBox(State())

  /// Events before this revision are ignored; see `ReconcileScope`.
  private let firstRevision: UInt64 = ReconcileScope.current.map { $0.baseRevision + 1 } ?? 0

  public init() {
    if StandbyQueues.isEnabled { state.withLockedValue { $0.backlog = Backlog() } }
    ReconcileScope.current?.add(
      ReconcileScope.Member(
        idleMark: { [self] in
          state.withLockedValue {
            $0.core.hasWork || $0.backlog?.count ?? 0 > 0 ? nil : $0.core.statistics.adds
          }
        }, expireTimers: { [self] in change { $0.advance(to: .max) } }))
  }

  /// `cause`: the revision of the event that asks for the key.
  public func add(_ key: Key, cause: UInt64) { add(key, cause: cause, fallback: 0) }

  /// Queues a key for an event that rarely makes a write necessary, such as the controller's own
  /// write. The event becomes the cause only if the key has no other.
  public func wake(_ key: Key, by revision: UInt64) { add(key, cause: 0, fallback: revision) }

  /// Like `wake`, but lets further events of the key gather for at most `milliseconds`.
  ///
  /// Does not wait in a `ReconcileScope`, which counts a delayed key as idle, or on standby.
  public func wake(_ key: Key, by revision: UInt64, withinMilliseconds milliseconds: Int64) {
    guard firstRevision == 0 else { return wake(key, by: revision) }
    let cause = QueuedCause(0, fallback: revision)
    changeState { state in
      guard state.hasWorkers || state.backlog == nil else {
        state.backlog?.add(key, cause: cause)
        return
      }
      let deadline = WorkQueueState<Key>.deadline(
        afterMilliseconds: milliseconds, now: state.core.time)
      state.core.delay(key, cause: cause, until: deadline)
      state.reconciliations[key]?.queued(cause, by: Informer.handledResource)
    }
  }

  private func add(_ key: Key, cause: UInt64, fallback: UInt64) {
    guard max(cause, fallback) >= firstRevision else { return }
    let cause = QueuedCause(cause, fallback: fallback)
    changeState { state in
      guard state.hasWorkers || state.backlog == nil else {
        state.backlog?.add(key, cause: cause)
        return
      }
      state.core.add(key, cause: max(cause, state.backlog?.remove(key) ?? .unknown))
      state.reconciliations[key]?.queued(cause, by: Informer.handledResource)
    }
  }

  /// The key comes after a day at the latest: whoever waits for longer looks at the clock again.
  public func add(_ key: Key, cause: UInt64, afterMilliseconds: Int64) {
    add(key, cause: QueuedCause(cause), afterMilliseconds: afterMilliseconds)
  }

  func add(_ key: Key, cause: QueuedCause, afterMilliseconds: Int64) {
    let now = MonotonicClock.nowNanoseconds
    change {
      $0.add(
        key, cause: cause,
        at: WorkQueueState<Key>.deadline(afterMilliseconds: afterMilliseconds, now: now))
    }
  }

  public func addAfterFailure(_ key: Key, cause: UInt64) {
    addAfterFailure(key, cause: QueuedCause(cause))
  }

  func addAfterFailure(_ key: Key, cause: QueuedCause) {
    change { $0.addAfterFailure(key, cause: cause, now: MonotonicClock.nowNanoseconds) }
  }

  public func forgetFailures(_ key: Key) {
    state.withLockedValue { $0.core.forgetFailures(key) }
  }

  /// Begins the reconcile of a taken key, which receives the key's events until `done`.
  func beginReconciliation(of item: Item, informers: SharedInformers?) -> Reconciliation {
    state.withLockedValue { state in
      let reconciliation = Reconciliation(cause: state.core.cause(of: item), informers: informers)
      state.reconciliations[item.key] = reconciliation
      return reconciliation
    }
  }

  public func done(_ key: Key) {
    changeState { state in
      state.reconciliations.removeValue(forKey: key)?.finish()
      state.core.done(key)
    }
  }

  public var readyCount: Int { state.withLockedValue { $0.core.readyCount } }
  /// Nothing is queued, delayed or worked on.
  public var isIdle: Bool { state.withLockedValue { $0.core.isIdle && $0.backlog?.count ?? 0 == 0 } }

  /// The depth includes the backlog.
  var statistics: WorkQueueStatistics {
    state.withLockedValue { state in
      var statistics = state.core.statistics
      statistics.depth += state.backlog?.count ?? 0
      return statistics
    }
  }

  /// The next key, as soon as there is one; nil once the queue is shut down or the task is
  /// cancelled. The caller must call `done`.
  public func next() async -> Item? {
    var beginsBacklog = false
    let taken: (item: Item?, isOver: Bool, id: UInt64) = state.withLockedValue { state in
      beginsBacklog = !state.hasWorkers && state.backlog != nil
      state.hasWorkers = true
      state.nextWaiter += 1
      state.core.time = MonotonicClock.nowNanoseconds
      return (state.core.take(), state.isShutDown, state.nextWaiter)
    }
    if beginsBacklog { releaseBacklog(round: 0) }
    if let item = taken.item { return item }
    if taken.isOver { return nil }
    let id = taken.id
    return await withTaskCancellationHandler {
      await withCheckedContinuation { continuation in
        let outcome: Item?? = state.withLockedValue { state in
          if state.isShutDown || Task.isCancelled { return .some(nil) }
          state.core.time = MonotonicClock.nowNanoseconds
          if let item = state.core.take() { return .some(item) }
          state.waiters.append((id, continuation))
          return nil
        }
        if let outcome { continuation.resume(returning: outcome) }
      }
    } onCancel: {
      let waiter: CheckedContinuation<Item?, Never>? = state.withLockedValue { state in
        guard let position = state.waiters.firstIndex(where: { $0.id == id }) else { return nil }
        return state.waiters.remove(at: position).continuation
      }
      waiter?.resume(returning: nil)
    }
  }

  /// Lets every waiting worker go.
  public func shutDown() {
    let waiters = state.withLockedValue { state in
      state.isShutDown = true
      defer { state.waiters = [] }
      return state.waiters
    }
    for waiter in waiters { waiter.continuation.resume(returning: nil) }
  }

  /// Moves a batch from the backlog to the ready keys, and schedules the next round.
  private func releaseBacklog(round: Int) {
    var hasMore = false
    changeState { state in
      for _ in 0..<StandbyQueues.batchSize(round: round, readyCount: state.core.readyCount) {
        guard let (key, cause) = state.backlog?.popNewest() else { break }
        state.core.add(key, cause: cause)
      }
      if state.backlog?.count == 0 { state.backlog = nil }
      hasMore = state.backlog != nil && !state.isShutDown
    }
    guard hasMore else { return }
    Task.detached { [weak self] in
      try? await Task.sleep(for: StandbyQueues.releaseInterval)
      self?.releaseBacklog(round: round + 1)
    }
  }

  private func change(_ body: (inout WorkQueueState<Key>) -> Void) {
    changeState { body(&$0.core) }
  }

  private func changeState(_ body: (inout State) -> Void) {
    var woken: [(CheckedContinuation<Item?, Never>, Item)] = []
    let timer: Int64? = state.withLockedValue { state in
      state.core.time = MonotonicClock.nowNanoseconds
      body(&state)
      while !state.waiters.isEmpty, let item = state.core.take() {
        woken.append((state.waiters.removeFirst().continuation, item))
      }
      guard let deadline = state.core.nextDeadline, !state.isShutDown,
        state.timers.start(for: deadline)
      else { return nil }
      return deadline
    }
    for (continuation, item) in woken { continuation.resume(returning: item) }
    if let timer { sleep(until: timer) }
  }

  private func sleep(until deadline: Int64) {
    let pause = max(0, deadline &- MonotonicClock.nowNanoseconds)
    // Weak: a queue that nobody holds any more need not wait for its timers.
    Task { [weak self] in
      try? await Task.sleep(for: .nanoseconds(pause))
      self?.timerFired(deadline)
    }
  }

  private func timerFired(_ deadline: Int64) {
    state.withLockedValue { $0.timers.fired(deadline) }
    change { $0.advance(to: MonotonicClock.nowNanoseconds) }
  }
}
