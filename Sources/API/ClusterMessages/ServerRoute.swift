/// The routes below `/taffrail` that one server can forward to another.
public enum ServerRoute: String, Sendable, CaseIterable {
  case status
  case members
  case drill

  /// The path of the route that forwards requests.
  public static let relay: String = "/taffrail/relay"

  public var path: String { "/taffrail/\(rawValue)" }

  /// Returns the path and query that reach this route of `server` through another server.
  public func relayPath(server: Int) -> String { "\(Self.relay)?server=\(server)&to=\(rawValue)" }
}
