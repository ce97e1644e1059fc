import NIOCore
import NIOPosix
import NIOSSL

/// Opens connections to a server: TCP, then a proxy's tunnel, then TLS.
public struct Connector: Sendable {
  /// A name or an address, without brackets.
  public var host: String
  public var port: Int
  public var tls: TLSClient?
  public var proxy: ProxyServer?
  /// For the TCP connection, with name resolution.
  public var connectTimeout: TimeAmount = .seconds(10)
  /// For the handshakes with the proxy and of TLS together.
  public var handshakeTimeout: TimeAmount = .seconds(10)
  /// Sets socket options besides `TCP_NODELAY`.
  public var socketOptions: @Sendable (ClientBootstrap) -> ClientBootstrap = { $0 }

  public init(host: String, port: Int, tls: TLSClient? = nil, proxy: ProxyServer? = nil) {
    self.host = host
    self.port = port
    self.tls = tls
    self.proxy = proxy
  }

  /// Returns `HOST:PORT`, with an IPv6 address in brackets; without a port, only the host.
  public static func authority(host: String, port: Int?) -> String {
    (host.contains(":") ? "[\(host)]" : host) + (port.map { ":\($0)" } ?? "")
  }

  /// The other end of the TCP connection.
  public var peer: (host: String, port: Int) { (proxy?.host ?? host, proxy?.port ?? port) }

  /// Opens a connection, or fails with `ConnectionError`.
  ///
  /// - Parameters:
  ///   - socket: A connected socket to use and own, in place of a new TCP connection.
  ///   - connected: Receives the channel before the handshakes, so that it can be closed early.
  ///   - configure: Adds the protocol's handlers to the active channel before any data is read.
  ///     It also receives the protocol that ALPN selected.
  public func connect<Value: Sendable>(
    on loop: any EventLoop, over socket: CInt? = nil,
    connected: @escaping @Sendable (any Channel) -> Void = { _ in },
    configure: @escaping @Sendable (any Channel, String?) throws -> Value
  ) -> EventLoopFuture<Value> {
    let result = loop.makePromise(of: Value.self)
    // Each address of a name gets a channel. Only the one that connects decides the result.
    let initializer: @Sendable (any Channel) -> EventLoopFuture<Void> = { channel in
      loop.makeCompletedFuture {
        try addHandlers(to: channel) { _, outcome in
          switch outcome {
          case .success(let negotiated):
            do { result.succeed(try configure(channel, negotiated)) } catch {
              result.fail(error)
              channel.close(promise: nil)
            }
          case .failure(let error): if channel.isActive { result.fail(error) }
          }
        }
      }
    }
    let bootstrap = socketOptions(ClientBootstrap(group: loop))
      .connectTimeout(connectTimeout).channelInitializer(initializer)
    let connecting = socket.map { bootstrap.withConnectedSocket($0) } ?? dial(bootstrap)
    connecting.whenComplete { outcome in
      switch outcome {
      case .failure(let error): result.fail(routed(ConnectionError(error, dialing: peer)))
      case .success(let channel):
        try? channel.pipeline.syncOperations.handler(type: HandshakeObserver.self)
          .limit(to: handshakeTimeout)
        channel.closeFuture.whenComplete { _ in result.fail(routed(ConnectionError(.closed))) }
        connected(channel)
      }
    }
    return result.futureResult
  }

  /// Prepares a channel that a library is about to connect to `peer`. On its event loop only.
  ///
  /// The library's handlers see the channel become active after the handshakes, or get a
  /// `ConnectionError`.
  ///
  /// - Returns: The last handler before those of the library.
  public func prepare(_ channel: any Channel) throws -> any ChannelHandler {
    let observer = try addHandlers(to: channel) { context, outcome in
      context.fireChannelActive()
      if case .failure(let error) = outcome { context.fireErrorCaught(error) }
    }
    observer.limit(to: connectTimeout + handshakeTimeout)
    return observer
  }

  /// An address skips the resolver, whose thread and timers cost as much as the connection.
  private func dial(_ bootstrap: ClientBootstrap) -> EventLoopFuture<any Channel> {
    let (host, port) = peer
    let bootstrap = bootstrap.channelOption(.tcpOption(.tcp_nodelay), value: 1)
    // A zone, as in `fe80::1%eth0`, is left to the resolver.
    guard !host.contains("%"), let address = try? SocketAddress(ipAddress: host, port: port) else {
      return bootstrap.connect(host: host, port: port)
    }
    return bootstrap.connect(to: address)
  }

  private func routed(_ error: ConnectionError) -> ConnectionError {
    var error = error
    error.proxy = proxy?.authority
    return error
  }

  @discardableResult
  private func addHandlers(
    to channel: any Channel, completion: @escaping HandshakeObserver.Completion
  ) throws -> HandshakeObserver {
    let observer = HandshakeObserver(
      usesTLS: tls != nil, proxy: proxy?.authority, completion: completion)
    var handlers: [any ChannelHandler] = []
    if let proxy {
      if proxy.scheme == .https {
        let context = try tls?.context.forProxy() ?? TLSClientContext(trust: .system)
        handlers.append(
          try TLSClient(context: context).makeHandler(host: proxy.host) { [weak observer] in
            observer?.rejection = $0
          })
      }
      handlers.append(ProxyTunnelHandler(proxy: proxy, host: host, port: port))
    }
    if let tls {
      handlers.append(
        try tls.makeHandler(host: host) { [weak observer] in observer?.rejection = $0 })
    }
    for handler in (handlers + [observer]).reversed() {
      try channel.pipeline.syncOperations.addHandler(handler, position: .first)
    }
    return observer
  }
}
