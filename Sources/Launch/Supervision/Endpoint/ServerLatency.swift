import AdaptiveTimeout

/// The response times of one API server, and the deadlines that follow from them. Pure.
///
/// All times are milliseconds. `usual` is the timeout of a check on a healthy server.
struct ServerLatency: Sendable {
  /// The longest wait for one response.
  static let maximum: Int64 = 20_000

  private var adaptive: AdaptiveTimeout = AdaptiveTimeout(minimum: 1, maximum: Int(maximum))
  private var lastPoll: Int64?
  /// The shorter of the last two polls, so that one election or stall does not count. The delay of
  /// a heartbeat does not show the server's distance.
  private(set) var roundTrip: Int64 = 0

  /// Returns the time after which a response is overdue.
  func timeout(usual: Int64) -> Int64 { max(usual, Int64(adaptive.value)) }

  /// Records a successful check. Unless the previous poll was as slow, it at most doubles the
  /// timeout, which is thus short again soon after a single stall.
  mutating func observe(_ duration: Int64, isPolled: Bool, usual: Int64) {
    let duration = min(duration, Self.maximum)
    if isPolled { (roundTrip, lastPoll) = (min(duration, lastPoll ?? duration), duration) }
    adaptive.observe(Int(min(duration, max(timeout(usual: usual), roundTrip))))
  }

  /// Returns whether this server misses the usual timeout, and takes over twice as long as `other`.
  func isSlower(than other: ServerLatency, usual: Int64) -> Bool {
    estimate > max(usual, 2 * other.estimate)
  }

  private var estimate: Int64 { max(roundTrip, Int64(adaptive.value) / 2) }
}
