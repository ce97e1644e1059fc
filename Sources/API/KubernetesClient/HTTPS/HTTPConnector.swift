import ConnectionSupport
import Foundation
import HTTPRelay
import NIOCore
import NIOPosix
import NIOSSL

/// Opens connections to one server.
struct HTTPConnector: Sendable {
  let host: String
  let port: Int
  let tls: Reloading<ClientTLS>?
  let tlsServerName: String?
  let proxy: ProxyServer?
  let group: any EventLoopGroup
  var handshakeTimeout: TimeAmount = Self.connectTimeout
  /// The HTTP/2 flow control window of a connection and of each stream.
  var windowBytes: Int = ReceiveWindow.defaultBytes

  /// A living server of the neighbourhood answers a SYN at once.
  static let connectTimeout = TimeAmount.seconds(3)
  /// For the handshakes through a proxy, which must first resolve and reach the server.
  static let tunnelTimeout: TimeAmount = .seconds(10)

  init(configuration: KubeConfiguration, group: any EventLoopGroup) throws {
    host = configuration.host
    port = configuration.port
    proxy = configuration.proxy
    self.group = group
    try configuration.checkCredentials()
    guard configuration.usesTLS else {
      tls = nil
      tlsServerName = nil
      return
    }
    tls = try ClientTLS.reloading(configuration)
    // Without a name the certificate is verified against the address that was connected to.
    let name = configuration.tlsServerName ?? host
    let isAddress = (try? SocketAddress(ipAddress: name, port: 0)) != nil
    tlsServerName = isAddress ? nil : name
  }

  /// The settings for a request that is sent now; nil without TLS.
  func currentTLS(for credential: IssuedCredential?) throws -> ClientTLS? {
    try tls?.current.presenting(credential)
  }

  /// Returns when the connection stands, TLS included. Failures are `HTTPFailure.neverSent`.
  func connect(tls: ClientTLS?) async throws -> NegotiatedConnection {
    let loop = group.next()
    let ready = loop.makePromise(of: Void.self)
    let bootstrap = ClientBootstrap(group: loop)
      .connectTimeout(Self.connectTimeout)
      .channelOption(.socketOption(.so_keepalive), value: 1)
      // Ends idle connections and quiet streams 13 s after their peer became unreachable.
      .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 5)
      .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 2)
      .channelOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: 13_000)
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          let pipeline = channel.pipeline.syncOperations
          if let proxy {
            try pipeline.addHandler(
              ProxyTunnelHandler(proxy: proxy, host: host, port: port, fail: ready.fail))
          }
          if let tls {
            try pipeline.addHandler(
              NIOSSLClientHandler(context: tls.context, serverHostname: tlsServerName))
          }
          if let identity = tls?.identity {
            try pipeline.addHandler(ServerIdentityHandler(identity, ready: ready))
          }
          try pipeline.addHandler(
            ProtocolSelector(ready: ready, tls: tls, windowBytes: windowBytes))
        }
      }
    let peer = (host: proxy?.host ?? host, port: proxy?.port ?? port)
    let timeout = proxy == nil ? handshakeTimeout : max(handshakeTimeout, Self.tunnelTimeout)
    do {
      let connected = bootstrap.connect(hostOrAddress: peer.host, port: peer.port)
      return try await connected.flatMap { channel in
        let limit = loop.scheduleTask(in: timeout) { channel.close(promise: nil) }
        return ready.futureResult.always { _ in limit.cancel() }.flatMap {
          let selector = try? channel.pipeline.syncOperations.handler(type: ProtocolSelector.self)
          return selector?.connection ?? loop.makeFailedFuture(ChannelError.ioOnClosedChannel)
        }
      }.flatMapErrorThrowing { error in
        ready.fail(error)
        throw error
      }.get()
    } catch {
      let route = proxy.map { " through the proxy \(Self.authority($0.host, $0.port))" } ?? ""
      throw HTTPFailure.neverSent("\(Self.authority(host, port))\(route): \(Self.reason(error))")
    }
  }

  /// Returns `HOST:PORT`, with an IPv6 address in brackets.
  static func authority(_ host: String, _ port: Int) -> String {
    host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
  }

  /// In the system's words where there are any: `Connection refused`.
  static func reason(_ error: any Error) -> String {
    let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
    guard let code = (cause as? IOError)?.errnoCode else { return "\(cause)" }
    return String(cString: strerror(code))
  }
}
