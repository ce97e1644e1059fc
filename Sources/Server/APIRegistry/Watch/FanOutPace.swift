/// The pace of events that every node watches, such as Services and peer views. Pure.
///
/// It bounds the writes per second under constant change, and leaves the event loops time for
/// heartbeats. A change after a quiet time is not delayed.
package enum FanOutPace {
  private static let perWatch: Duration = .milliseconds(4)
  private static let longest: Duration = .seconds(4)

  /// Returns the least length of a round in which one event loop serves `watches`.
  package static func round(serving watches: Int) -> Duration { min(perWatch * watches, longest) }

  /// Returns the pause after work that took `elapsed`: the rest of `planned`, or so long that the
  /// work takes a quarter of the time.
  ///
  /// - Parameter limit: Bounds the latter.
  package static func pause(
    _ planned: Duration, afterWorking elapsed: Duration, limit: Duration? = nil
  ) -> Duration {
    max(planned - elapsed, min(elapsed * 3, limit ?? longest))
  }
}
