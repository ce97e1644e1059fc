import KubernetesCore
import Synchronization

/// Limits reconcilers to the consequences of writes after one revision, and detects when they have
/// nothing left to do.
///
/// Each `WorkQueue`, `Informer` and `EventRecorder` that is created within `run` joins the scope.
/// Its queues and recorders drop work that was caused at or before `baseRevision`, or by no write.
public final class ReconcileScope: Sendable {
  /// Work outside a queue. The scope is busy until `end` is called or the value is released.
  public final class Work: Sendable {
    private let scope: ReconcileScope
    private let hasEnded: Atomic<Bool> = Atomic(false)

    fileprivate init(_ scope: ReconcileScope) { self.scope = scope }
    deinit { end() }

    public func end() {
      guard !hasEnded.exchange(true, ordering: .relaxed) else { return }
      scope.state.withLock { $0.unfinished -= 1 }
    }
  }

  /// A component with work of its own.
  public struct Member: Sendable {
    /// Returns nil while there is work, and otherwise a number that any new work changes.
    var idleMark: @Sendable () -> Int?
    /// Runs delayed work now.
    var expireTimers: @Sendable () -> Void

    public init(
      idleMark: @escaping @Sendable () -> Int?, expireTimers: @escaping @Sendable () -> Void = {}
    ) {
      self.idleMark = idleMark
      self.expireTimers = expireTimers
    }
  }

  private struct State {
    var members: [Member] = []
    var informers: [ObjectIdentifier: Informer] = [:]
    var queues: [String: [WorkQueue<ObjectKey>]] = [:]
    var begun: Int = 0
    var unfinished: Int = 0
  }

  @TaskLocal public static var current: ReconcileScope?

  public let baseRevision: UInt64
  private let state: Mutex<State> = Mutex(State())
  private let hasWrites: AwaitableState<Bool> = AwaitableState(false)

  public init(baseRevision: UInt64) { self.baseRevision = baseRevision }

  /// Runs `body` in the scope, and releases the scope's members afterwards.
  public func run(_ body: () async -> Void) async {
    await Self.$current.withValue(self, operation: body)
    let ended = state.withLock { state in
      defer { (state.members, state.informers, state.queues) = ([], [:], [:]) }
      return state
    }
    // Outside the lock, because a member may hold a `Work`.
    withExtendedLifetime(ended) {}
  }

  public func add(_ member: Member) { state.withLock { $0.members.append(member) } }

  public func beginWork() -> Work {
    state.withLock { state in
      state.begun += 1
      state.unfinished += 1
    }
    return Work(self)
  }

  /// Reports that the store has passed `baseRevision`.
  public func noteWrite() { if !hasWrites.value { hasWrites.update { $0 = true } } }

  public var hasSeenWrite: Bool { hasWrites.value }

  /// Returns after the first `noteWrite`, or when the task is cancelled.
  public func waitForWrite() async { await hasWrites.wait { $0 } }

  /// Queues a key in the running controller of that name.
  public func queue(_ key: ObjectKey, in controller: String, cause: UInt64) {
    for queue in state.withLock({ $0.queues[controller] ?? [] }) { queue.add(key, cause: cause) }
  }

  /// Whether every write through `revision` has been handled, and only timers remain.
  ///
  /// The caller must check afterwards that the store is still at `revision`.
  public func isIdle(at revision: UInt64) -> Bool {
    // Work can move from one member to another during a scan, but not unseen by the second scan.
    guard let first = idleMarks(at: revision) else { return false }
    return first == idleMarks(at: revision)
  }

  /// Runs all retries and delayed keys now. A reconciler that waits for a time sets its timer again.
  public func expireTimers() {
    for member in state.withLock({ $0.members }) { member.expireTimers() }
  }

  private func idleMarks(at revision: UInt64) -> [Int]? {
    let state = state.withLock { $0 }
    guard state.unfinished == 0,
      state.informers.values.allSatisfy({ $0.isSynced && $0.observedRevision >= revision })
    else { return nil }
    var marks = [state.begun]
    for member in state.members {
      guard let mark = member.idleMark() else { return nil }
      marks.append(mark)
    }
    return marks
  }

  func add(_ informer: Informer) {
    state.withLock { $0.informers[ObjectIdentifier(informer)] = informer }
  }

  func remove(_ informer: Informer) {
    _ = state.withLock { $0.informers.removeValue(forKey: ObjectIdentifier(informer)) }
  }

  func name<Key>(_ queue: WorkQueue<Key>, controller: String) {
    guard let queue = queue as? WorkQueue<ObjectKey> else { return }
    state.withLock { $0.queues[controller, default: []].append(queue) }
  }
}
