import HTTPServing
import MetricFamilies
import NIOCore
import NIOPosix
import Synchronization

/// Keeps the Lease renewals of a large cluster cheap and punctual.
///
/// While a server has hundreds of nodes, their renewals are committed in batches, and its
/// controllers and scheduler write within a `WriteBudget`. With fewer, nothing waits.
final class HeartbeatGuard: Sendable {
  private struct State {
    var budget: WriteBudget = WriteBudget()
    var periodEnd: NIODeadline = .distantPast
    var renewals: Int = 0
    var windowEnd: NIODeadline = .distantPast
    var activeUntil: NIODeadline = .distantPast
  }

  /// That many renewals within one renewal interval show a large cluster.
  static let fewestRenewals: Int = 200
  private static let renewalInterval: TimeAmount = .seconds(10)
  /// Outlasts a stall in which no renewal gets through.
  private static let activeTime: TimeAmount = .seconds(60)
  private static let period: TimeAmount = .milliseconds(WriteBudget.periodMilliseconds)

  private let sampleLag: @Sendable () -> TimeAmount
  private let state: Mutex<State> = Mutex(State())
  private let delayedWrites: Atomic<Int> = Atomic(0)
  /// Orders the waiting writes fairly among controllers. One that does not fit, or has waited for
  /// ten seconds, proceeds.
  private let turns: RequestQueue = RequestQueue(
    limits: FairQueues.Limits(places: 1, placesOfOne: 1, waitingOfOne: 10_000, waiting: 10_000),
    waitMilliseconds: 10_000)

  /// - Parameter sampleLag: Returns the lag of the server's event loops since its last call.
  init(sampleLag: @escaping @Sendable () -> TimeAmount) { self.sampleLag = sampleLag }

  var family: MetricFamily {
    var family = MetricFamily(
      "taffrail_controller_writes_delayed_total", .counter,
      "Writes of controllers and the scheduler that waited because the server was overloaded.")
    family.add(delayedWrites.load(ordering: .relaxed))
    return family
  }

  /// Counts a renewal, and holds it until the next period begins. The renewals of a period then
  /// share a Raft round, a sync and the wake-ups of all threads on their way.
  func gatherRenewal() async {
    let now = NIODeadline.now()
    state.withLock { state in
      if now >= state.windowEnd {
        (state.renewals, state.windowEnd) = (0, now + Self.renewalInterval)
      }
      state.renewals += 1
      if state.renewals >= Self.fewestRenewals { state.activeUntil = now + Self.activeTime }
    }
    await gather()
  }

  /// Holds a periodic request of a large cluster until the next period begins.
  func gather() async {
    let now = NIODeadline.now()
    let isActive = state.withLock { now < $0.activeUntil }
    // The request's own loop, because the shared thread pool may be busy with controllers.
    guard isActive, let loop = MultiThreadedEventLoopGroup.currentEventLoop else { return }
    try? await loop.scheduleTask(deadline: Self.nextPeriod(after: now)) {}.futureResult.get()
  }

  /// Suspends until the budget has room for a write of a component in this process.
  func admitWrite(of user: String) async {
    if turns.working == 0, take() { return }
    delayedWrites.add(1, ordering: .relaxed)
    guard await turns.enter(user: user) else { return }
    defer { turns.leave(user: user) }
    while !take() {
      let pause = Self.nextPeriod(after: .now()) - .now()
      guard (try? await Task.sleep(for: .nanoseconds(pause.nanoseconds))) != nil else { return }
    }
  }

  private func take() -> Bool {
    let now = NIODeadline.now()
    return state.withLock { state in
      guard now < state.activeUntil else { return true }
      if now >= state.periodEnd {
        state.budget.renew(lagMilliseconds: sampleLag().nanoseconds / 1_000_000)
        state.periodEnd = Self.nextPeriod(after: now)
      }
      return state.budget.take()
    }
  }

  private static func nextPeriod(after time: NIODeadline) -> NIODeadline {
    let length = UInt64(period.nanoseconds)
    return .uptimeNanoseconds((time.uptimeNanoseconds / length + 1) * length)
  }
}
