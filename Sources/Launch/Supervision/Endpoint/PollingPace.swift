import KubernetesCore

/// Spaces a worker's health checks and syncs by the size of its cluster. Pure.
///
/// At the usual pace a host without a watch sends ten requests per second. This
/// keeps their sum at that of 50 hosts, until checks are ten seconds apart.
public struct PollingPace: Sendable, Hashable {
  private static let hostsAtUsualPace: Int = 50
  /// The handshakes of more hosts can keep a slow server from meeting the usual timeout, and each
  /// expiry would then cause further ones.
  private static let largestSmallCluster: Int = 25
  /// A hung server is then known before a kubelet gives up its heartbeat and reconnects.
  private static let largestFactor: Int = 25
  private static let largestTimeoutFactor: Int = 6
  /// A server's host checks less often, and makes up for it with a shorter pause after silence.
  private static let serverHostRetryMilliseconds: Int = 200
  /// The number of ticks between two checks of a server on standby.
  static let standbyTicks: Int = 15

  /// The multiple of every usual interval.
  public let factor: Int

  public init(hosts: Int = 1) {
    let least = hosts > Self.largestSmallCluster ? 2 : 1
    let share = (max(hosts, 1) - 1) / Self.hostsAtUsualPace + 1
    factor = min(max(share, least), Self.largestFactor)
  }

  /// Returns the pause before the next check. A server that falls silent is checked at the usual
  /// pace until it counts as hung.
  func pause(_ usual: Int, afterSilent checks: Int, onServerHost: Bool = false) -> Int {
    guard (1..<BackendTable.hungAfterChecks).contains(checks) else { return usual * factor }
    return onServerHost ? Self.serverHostRetryMilliseconds : usual
  }

  /// Returns the shared tick on which the next check runs, or nil if it follows a pause.
  func tick(after result: BackendTable.CheckResult, onServerHost: Bool) -> Duration? {
    guard result == .ready, factor == 1 else { return nil }
    return .milliseconds(onServerHost ? 1_000 : 500)
  }

  /// Returns the pause between two periodic requests. Only the hosts of a small cluster align their
  /// timers, because those of a large one may have booted together.
  ///
  /// - Parameter isAligned: False for a pause of at least `usual`.
  public func pause(every usual: Int, isAligned: Bool = true) -> PollingPause {
    factor == 1 && isAligned
      ? PollingPause(tick: .milliseconds(usual)) : PollingPause(milliseconds: Int64(usual * factor))
  }

  /// Returns the milliseconds that a result adds to the next pause. Only an overload adds any, and
  /// only in a cluster whose checks cost much.
  ///
  /// - Parameter failure: Nil after a success.
  public func backoff(
    _ retry: inout RetryPolicy, after failure: RetryPolicy.Failure?, jitter: Double
  )
    -> Int64
  {
    if failure == nil { retry.reset() }
    guard let failure, failure != .unreachable else { return 0 }
    retry.overloadLimitMilliseconds = min(
      Int64(factor - 1) * 2_000, RetryPolicy.overloadMilliseconds.upperBound)
    return retry.next(after: failure, jitter: jitter)
  }

  /// The period over which hosts spread their first checks of a server that has needed none. It is
  /// less than the time between two silent checks.
  var rest: PollingPause {
    factor == 1
      ? pause(every: Int(HealthCheck.timeoutMilliseconds))
      : PollingPause(milliseconds: timeout(HealthCheck.timeoutMilliseconds))
  }

  /// Returns the timeout of a request. An expiry can cost a TLS handshake, which a busy server of
  /// many hosts cannot afford.
  public func timeout(_ usual: Int64) -> Int64 {
    usual * Int64(min(factor, Self.largestTimeoutFactor))
  }
}
