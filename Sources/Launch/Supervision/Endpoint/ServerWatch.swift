import ClusterConfiguration

/// A stream of heartbeats, one per line, that replaces the health checks of a worker's proxy.
public protocol ServerWatch: Sendable {
  /// The request that starts a watch; nil while the servers must be polled.
  var request: ServerWatchRequest? { get }
  /// Interprets a line. Nil ends the watch, and the server is inspected again.
  func receive(_ line: [UInt8], isFirst: Bool) -> ServerHeartbeat?
  /// Reports the end of a watch that has had a heartbeat.
  func didEnd()
}

/// A POST request with a secret, which only a verified server may get.
public struct ServerWatchRequest: Sendable {
  let path: String
  let body: [UInt8]
  let authority: String
  let serverName: String

  /// - Parameter authority: The CA certificate that verifies `serverName`, in PEM.
  public init(path: String, body: [UInt8], authority: String, serverName: String) {
    (self.path, self.body, self.authority, self.serverName) = (path, body, authority, serverName)
  }
}

/// A server's report of its own health and that of its peers.
public struct ServerHeartbeat: Sendable, Hashable {
  let isReady: Bool
  let intervalMilliseconds: Int64
  let peers: [HostPort]

  /// - Parameters:
  ///   - intervalMilliseconds: The longest time until the next heartbeat; at most a minute counts.
  ///   - peers: The other servers that pass the check and the inspection.
  public init(isReady: Bool, intervalMilliseconds: Int, peers: [HostPort]) {
    (self.isReady, self.peers) = (isReady, peers)
    self.intervalMilliseconds = Int64(min(max(intervalMilliseconds, 0), 60_000))
  }

  /// The time for which the report counts. It lets a host move its watch to another server.
  public var lifetimeMilliseconds: Int64 { 4 * intervalMilliseconds }
}
