import Synchronization

/// Suspends the checks of the servers that need none, so that an idle host has no timers for them.
final class RestingChecks: Sendable {
  private let waiters: Mutex<[Int: AsyncStream<Never>.Continuation]> = Mutex([:])
  private let isResting: @Sendable (Int) -> Bool

  /// - Parameter isResting: Whether the server with an index still needs no checks.
  init(isResting: @escaping @Sendable (Int) -> Bool) { self.isResting = isResting }

  /// Returns when the server needs checks again, or the task is cancelled.
  func wait(_ index: Int) async {
    let (end, waiter) = AsyncStream.makeStream(of: Never.self, bufferingPolicy: .bufferingNewest(0))
    waiters.withLock { $0.updateValue(waiter, forKey: index) }?.finish()
    review()
    var iterator = end.makeAsyncIterator()
    _ = await iterator.next()
  }

  /// Ends the waits that are over. Call it after each change that `isResting` depends on.
  func review() {
    for index in waiters.withLock({ Array($0.keys) }) where !isResting(index) {
      waiters.withLock { $0.removeValue(forKey: index) }?.finish()
    }
  }
}
