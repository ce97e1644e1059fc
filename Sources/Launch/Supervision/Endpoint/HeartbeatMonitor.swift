/// Turns the heartbeats of one watch, and their absence, into health check results. Pure.
///
/// Silence is reported at the times at which polling would report it. All times are milliseconds.
struct HeartbeatMonitor: Sendable {
  /// The time within which a server sends its first heartbeat.
  private static let firstInterval: Int64 = 500
  /// The mean of `HealthCheck.pauseMilliseconds`.
  private static let pause: Int64 = 400

  private(set) var hasHeartbeat: Bool = false
  private(set) var silentChecks: Int = 0
  /// Whether polling must take over. The connection stays as long as that of a poll does, so that a
  /// late heartbeat costs a busy server no TLS handshake.
  private(set) var isLost: Bool = false
  /// The time at which `expire` next reports silence.
  private(set) var deadline: Int64
  /// The time for which the next heartbeat was promised.
  private var expected: Int64

  init(now: Int64, timeout: Int64) {
    expected = now + Self.firstInterval
    deadline = expected + timeout
  }

  /// Returns the delay of a heartbeat, or nil if it does not count. Only readiness counts when it
  /// comes late: a server without a quorum must still be given up.
  mutating func receive(_ heartbeat: ServerHeartbeat, now: Int64, timeout: Int64) -> Int64? {
    guard heartbeat.isReady || silentChecks == 0 else { return nil }
    let delay = max(0, now - expected)
    (hasHeartbeat, silentChecks, expected) = (true, 0, now + heartbeat.intervalMilliseconds)
    deadline = expected + timeout
    return delay
  }

  /// Returns whether another check counts as silent.
  mutating func expire(now: Int64, timeout: Int64) -> Bool {
    guard now >= deadline else { return false }
    silentChecks += 1
    isLost = now - expected > ServerLatency.maximum
    deadline = now + Self.pause + timeout
    return true
  }
}

/// Spaces the attempts to watch a server that sends no heartbeats, such as one of 0.5.0. Pure.
struct WatchBackoff: Sendable {
  private static let mostChecks: Int = 64

  private var checks: Int = 1
  private var remaining: Int = 0

  var allowsWatch: Bool { remaining == 0 }

  /// At least one check follows every watch.
  mutating func ended(hadHeartbeat: Bool) {
    checks = hadHeartbeat ? 1 : min(2 * checks, Self.mostChecks)
    remaining = checks
  }

  mutating func checked(_ result: BackendTable.CheckResult) {
    remaining = max(0, remaining - 1)
    // The server may return with another release.
    if result == .refused { self = WatchBackoff() }
  }
}
