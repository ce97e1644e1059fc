/// The number of writes that controllers may make per period, by the lag of the event loops. Pure.
///
/// Each such write causes watch events and requests of nodes, which queue with the heartbeats. The
/// budget halves while the loops lag, and grows by an eighth per period afterwards.
struct WriteBudget: Sendable {
  static let periodMilliseconds: Int64 = 100
  /// Rollouts slow down, but never stop.
  static let least: Int = 2
  /// More than controllers write in a period.
  static let most: Int = 10_000
  private static let toleratedLagMilliseconds: Int64 = 300

  private(set) var limit: Int = Self.most
  private var used: Int = 0

  /// Starts the next period.
  mutating func renew(lagMilliseconds lag: Int64) {
    limit =
      lag > Self.toleratedLagMilliseconds
      ? max(Self.least, used / 2) : min(Self.most, limit + max(1, limit / 8))
    used = 0
  }

  /// Counts a write, if the period has room for it.
  mutating func take() -> Bool {
    guard used < limit else { return false }
    used += 1
    return true
  }
}
