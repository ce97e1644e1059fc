import ClusterConfiguration

/// A request beside `/readyz` that determines whether the proxy may relay to a server at all.
public struct ServerInspection: Sendable {
  public enum Standing: Sendable, Hashable {
    case member
    /// A member whose clock is so far off that its certificate cannot be trusted to be valid.
    case skewed
    /// A server of another cluster.
    case foreign
    /// A server that lacks a part of the history that this host has seen.
    case outdated
  }

  /// The interval on an open connection. A new connection is inspected first.
  static let intervalMilliseconds: Int64 = 2_000

  let path: String
  let evaluate: @Sendable (HostPort, _ body: [UInt8]) -> Standing

  /// - Parameter evaluate: Classifies the body of a successful response to `GET path`.
  public init(path: String, evaluate: @escaping @Sendable (HostPort, _ body: [UInt8]) -> Standing) {
    self.path = path
    self.evaluate = evaluate
  }
}
