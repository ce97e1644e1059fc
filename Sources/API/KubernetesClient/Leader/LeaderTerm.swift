import KubernetesCore
import Synchronization

/// One term of leadership, from standby to its end. A term is never resumed after it ended.
public final class LeaderTerm: Sendable {
  enum Phase: Sendable, Hashable {
    /// The component fills its caches and does not compete yet.
    case preparing
    case campaigning
    /// `fence` is the revision that acquired the Lease. Writes may start before `validUntil`, a
    /// time of `MonotonicClock`.
    case leading(fence: UInt64, validUntil: Int64)
    case ended
  }

  private let state: AwaitableState<Phase> = AwaitableState(.preparing)
  private let gap: Mutex<Int64?> = Mutex(nil)
  private let wakeElector: @Sendable () -> Void

  init(wakeElector: @escaping @Sendable () -> Void) { self.wakeElector = wakeElector }

  var phase: Phase { state.value }

  /// The end of this process's last long gap in its contact with the store, on `MonotonicClock`.
  var gapEndedAt: Int64? {
    get { gap.withLock { $0 } }
    set { gap.withLock { $0 = newValue } }
  }

  /// Competes for the Lease and returns the revision of the write that acquired it.
  ///
  /// Every write of an earlier fenced leader has a lower revision.
  ///
  /// - Throws: `CancellationError` if the term ends or the task is cancelled first.
  public func acquire() async throws(CancellationError) -> UInt64 {
    state.update { if $0 == .preparing { $0 = .campaigning } }
    wakeElector()
    guard case .leading(let fence, _)? = await state.wait(until: { $0 != .campaigning }) else {
      throw CancellationError()
    }
    return fence
  }

  /// Returns the fencing token for a write. Waits while a renewal is overdue, because a successor
  /// of an earlier build would not invalidate the token.
  ///
  /// - Throws: 403 unless the term leads.
  public func fence() async throws(APIStatus) -> UInt64 {
    let phase = await state.wait { phase in
      guard case .leading(_, let validUntil) = phase else { return true }
      return MonotonicClock.nowNanoseconds < validUntil
    }
    guard case .leading(let fence, _)? = phase else {
      throw APIStatus(
        code: 403, reason: "Forbidden",
        message: "this server does not hold the leader Lease; the current holder takes over")
    }
    return fence
  }

  /// Ends the term. The elector releases the Lease and restarts the component on standby.
  public func end() {
    let wasEnded = state.update { phase in
      defer { phase = .ended }
      return phase == .ended
    }
    if !wasEnded { wakeElector() }
  }

  /// Ends the term unless it leads.
  func withdraw() {
    state.update { phase in
      if phase == .preparing || phase == .campaigning { phase = .ended }
    }
  }

  /// Records a successful write of the Lease at `revision`: the acquisition or a renewal.
  func confirm(revision: UInt64, validUntil: Int64) {
    state.update { phase in
      switch phase {
      case .campaigning: phase = .leading(fence: revision, validUntil: validUntil)
      case .leading(let fence, _): phase = .leading(fence: fence, validUntil: validUntil)
      case .preparing, .ended: break
      }
    }
  }

  /// Returns when the term has ended or the task is cancelled.
  func waitForEnd() async { await state.wait { $0 == .ended } }
}
