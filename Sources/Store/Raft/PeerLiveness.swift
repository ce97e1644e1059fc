import AdaptiveTimeout

/// The silence that one peer is allowed, learned from the gaps between its heartbeats or responses.
struct PeerLiveness: Sendable {
  /// In ticks.
  private(set) var timeout: AdaptiveTimeout
  private var lastArrival: (tick: Int, term: Term, roundTrip: Int)?
  /// The longest gap since the last decay.
  private var longestGap: Int = 0

  init(timeout: AdaptiveTimeout) { self.timeout = timeout }

  /// Records a message of the stream between a leader and its follower, even of a past term.
  ///
  /// A gap far beyond the timeout is an outage, and must not slow the next failover. It is judged by
  /// the round trip from before it, because a probe that waited through the outage measures that too.
  mutating func arrived(at tick: Int, term: Term, roundTrip: Int) {
    defer { lastArrival = (tick, term, roundTrip) }
    guard let lastArrival, lastArrival.term == term else { return }
    let gap = tick - lastArrival.tick
    guard gap > longestGap, 2 * gap <= 5 * (timeout.value + lastArrival.roundTrip) else { return }
    longestGap = gap
    if 2 * gap > timeout.value { timeout.observe(gap) }
  }

  /// Moves the timeout toward the need of the gaps since the last call.
  mutating func decay() {
    timeout.observe(longestGap)
    longestGap = 0
  }
}
