/// Spaces the `NoExecute` taints of each zone's failed nodes. Pure; the rates are upstream's
/// `--node-eviction-rate` and `--secondary-node-eviction-rate`.
struct EvictionPacer: Sendable {
  private static let normalMilliseconds: Int64 = 10_000
  private static let slowMilliseconds: Int64 = 100_000

  /// By zone, the node that was admitted last.
  private var last: [String: (node: String, time: Int64)] = [:]

  /// Returns whether a node may be tainted now. Its turn lasts, so that a failed write is repeated.
  ///
  /// - Parameter now: Milliseconds of a monotonic clock.
  mutating func admits(
    _ node: String, in zone: String, _ disruption: ZoneHealth.Disruption, now: Int64
  ) -> Bool {
    let interval: Int64
    switch disruption {
    case .minor: interval = Self.normalMilliseconds
    case .partialInLargeZone: interval = Self.slowMilliseconds
    case .partial, .full: return false
    }
    if let turn = last[zone], now - turn.time < interval { return turn.node == node }
    last = last.filter { now - $0.value.time < Self.slowMilliseconds }
    last[zone] = (node, now)
    return true
  }
}
