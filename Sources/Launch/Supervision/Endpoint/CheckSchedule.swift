import KubernetesCore

/// Decides how and when a host next learns the health of one server. Pure.
///
/// Times are milliseconds, and each `jitter` is from 0 to 1.
struct CheckSchedule: Sendable {
  enum Step: Sendable, Hashable {
    /// Reports the server as ready, and waits for another duty.
    case rest
    /// Follows its heartbeats. `watchEnded` must follow.
    case watch
    /// Asks for its readiness, after an inspection if one is due. `polled` must follow.
    case poll(inspects: Bool)
  }

  private let isOwnServer: Bool
  private let isOnServerHost: Bool
  private var lastInspection: Int64?
  /// The own server has this host's clock, and changes its cluster only by a restart.
  private var isOwnMember: Bool = false
  private var watches: WatchBackoff = WatchBackoff()
  private var retry: RetryPolicy = RetryPolicy()
  private var lastResult: BackendTable.CheckResult = .ready
  private var hasTimedOut: Bool = false

  init(isOwnServer: Bool = false, isOnServerHost: Bool = false) {
    (self.isOwnServer, self.isOnServerHost) = (isOwnServer, isOnServerHost)
  }

  /// - Parameters:
  ///   - canWatch: Whether the host has a request for a watch.
  ///   - isConnected: Whether the connection of the last poll is still open.
  mutating func next(
    duty: BackendTable.Duty, canWatch: Bool, isConnected: Bool, pace: PollingPace, now: Int64
  ) -> Step {
    if duty == .rest { return .rest }
    if duty == .watch, canWatch, watches.allowsWatch { return .watch }
    let interval = ServerInspection.intervalMilliseconds * Int64(pace.factor)
    let isCurrent = isOwnMember || lastInspection.map { now < $0 + interval } ?? false
    if isCurrent, isConnected { return .poll(inspects: false) }
    isOwnMember = false
    return .poll(inspects: true)
  }

  mutating func inspected(_ standing: ServerInspection.Standing, now: Int64) {
    (isOwnMember, lastInspection) = (isOwnServer && standing == .member, now)
  }

  /// Records a poll, and returns the result to report.
  ///
  /// - Parameter isLate: Whether it took longer than the usual timeout. Only readiness counts then,
  ///   because a server without a quorum must still be given up.
  mutating func polled(_ result: BackendTable.CheckResult, isLate: Bool) -> BackendTable.CheckResult
  {
    hasTimedOut = result == .silent
    lastResult = result == .notReady && isLate ? .silent : result
    if result == .refused { lastInspection = nil }
    watches.checked(lastResult)
    return lastResult
  }

  /// Returns the pause after a poll. It grows after each timeout, because the next poll then needs
  /// a new connection.
  ///
  /// - Parameter silentChecks: The number of silent checks in a row, including this one.
  mutating func pause(silentChecks: Int, pace: PollingPace, jitter: Double) -> PollingPause {
    let backoff = pace.backoff(&retry, after: hasTimedOut ? .overloaded() : nil, jitter: jitter)
    if let tick = pace.tick(after: lastResult, onServerHost: isOnServerHost) {
      return PollingPause(tick: tick)
    }
    let range = HealthCheck.pauseMilliseconds
    let usual = range.lowerBound + Int(jitter * Double(range.upperBound - range.lowerBound))
    let pause = pace.pause(usual, afterSilent: silentChecks, onServerHost: isOnServerHost)
    return PollingPause(milliseconds: backoff + Int64(pause))
  }

  /// Returns the pause after a watch. All watches of a server end together, so the hosts of a large
  /// cluster spread their checks.
  ///
  /// - Parameter monitor: Its final state; nil if it did not begin.
  mutating func watchEnded(_ monitor: HeartbeatMonitor?, pace: PollingPace, jitter: Double)
    -> PollingPause
  {
    watches.ended(hadHeartbeat: monitor?.hasHeartbeat == true)
    guard monitor?.isLost == false else { return PollingPause() }
    let spread = HealthCheck.pauseMilliseconds.lowerBound * (pace.factor - 1)
    return PollingPause(milliseconds: Int64(jitter * Double(spread)))
  }
}
