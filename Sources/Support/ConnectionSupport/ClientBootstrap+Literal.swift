import NIOCore
import NIOPosix

extension ClientBootstrap {
  /// Connects to an IP address directly, and to a name through the resolver, whose thread and
  /// timers cost as much as the connection.
  public func connect(hostOrAddress host: String, port: Int) -> EventLoopFuture<any Channel> {
    // A zone, as in `fe80::1%eth0`, is left to the resolver.
    guard !host.contains("%"), let address = try? SocketAddress(ipAddress: host, port: port) else {
      return connect(host: host, port: port)
    }
    return connect(to: address)
  }
}
