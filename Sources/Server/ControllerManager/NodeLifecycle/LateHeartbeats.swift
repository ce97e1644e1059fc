/// Detects an overloaded control plane by heartbeats that arrive late. Pure.
///
/// A dead node sends no heartbeat at all, so no failure of nodes looks like an overload.
struct LateHeartbeats: Sendable {
  /// The multiple of the grace period that applies during an overload.
  static let graceFactor: Int64 = 3
  private static let fewestNodes: Int = 10
  /// Two renewal intervals.
  private static let leastDelayMilliseconds: Int64 = 20_000

  private let configured: Int64
  /// The time of each node's last late heartbeat, and whether a punctual one has followed.
  private var arrivals: [String: (time: Int64, hasRecovered: Bool)] = [:]
  private var lastExpiry: Int64 = 0

  init(gracePeriodMilliseconds: Int64) { configured = gracePeriodMilliseconds }

  /// Records a heartbeat that followed the node's previous one after `gap` milliseconds.
  mutating func observe(_ node: String, gap: Int64, now: Int64) {
    if gap > Self.leastDelayMilliseconds {
      arrivals[node] = (now, false)
    } else {
      arrivals[node]?.hasRecovered = true
    }
  }

  mutating func forget(_ node: String) { arrivals[node] = nil }

  /// Returns the grace period in milliseconds. It is extended while at least 1 % of the nodes, and
  /// at least ten, are late.
  ///
  /// A late heartbeat counts for one grace period. Without a punctual successor it counts for the
  /// extended one, because an overload that gets worse lets no heartbeat through.
  mutating func gracePeriod(nodes: Int, now: Int64) -> Int64 {
    let (usual, extended) = (configured, Self.graceFactor * configured)
    if now != lastExpiry {
      arrivals = arrivals.filter {
        now - $0.value.time <= ($0.value.hasRecovered ? usual : extended)
      }
      lastExpiry = now
    }
    return arrivals.count >= max(Self.fewestNodes, nodes / 100) ? extended : usual
  }
}
