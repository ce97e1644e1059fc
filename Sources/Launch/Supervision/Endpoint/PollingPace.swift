/// Spaces a worker's health checks and syncs by the size of its cluster. Pure.
///
/// At the usual pace a host sends ten requests per second, a hundred times its heartbeats. This
/// keeps their sum at that of 50 hosts, until checks are ten seconds apart.
public struct PollingPace: Sendable, Hashable {
  private static let hostsAtUsualPace: Int = 50
  /// A hung server is then known before a kubelet gives up its heartbeat and reconnects.
  private static let largestFactor: Int = 25
  private static let largestTimeoutFactor: Int = 6

  /// The multiple of every usual interval.
  public let factor: Int

  public init(hosts: Int = 1) {
    factor = min(max(hosts / Self.hostsAtUsualPace, 1), Self.largestFactor)
  }

  /// Returns the pause before the next check. A server that falls silent is checked at the usual
  /// pace until it counts as hung.
  func pause(_ usual: Int, afterSilent checks: Int) -> Int {
    (1..<BackendTable.hungAfterChecks).contains(checks) ? usual : usual * factor
  }

  /// Returns the timeout of a check. Each expiry costs a TLS handshake, which a busy server of many
  /// hosts cannot afford.
  func timeout(_ usual: Int64) -> Int64 { usual * Int64(min(factor, Self.largestTimeoutFactor)) }
}
