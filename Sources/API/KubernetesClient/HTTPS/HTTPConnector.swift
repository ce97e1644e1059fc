import ConnectionSupport
import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// Opens connections to one server.
struct HTTPConnector: Sendable {
  let host: String
  let port: Int
  let tls: Reloading<ClientTLS>?
  let tlsServerName: String?
  let group: any EventLoopGroup

  /// A living server of the neighbourhood answers a SYN at once.
  static let connectTimeout = TimeAmount.seconds(3)

  init(configuration: KubeConfiguration, group: any EventLoopGroup) throws {
    host = configuration.host
    port = configuration.port
    self.group = group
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

  /// Returns when the connection stands, TLS included. Failures are `HTTPFailure.neverSent`.
  func connect() async throws -> HTTPConnection {
    let tls = tls?.current
    let usesTLS = tls != nil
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
          if let tls {
            try pipeline.addHandler(
              NIOSSLClientHandler(context: tls.context, serverHostname: tlsServerName))
          }
          try pipeline.addHTTPClientHandlers()
          try pipeline.addHandler(HTTPExchangeHandler(ready: ready, usesTLS: usesTLS))
        }
      }
    do {
      return try await bootstrap.connect(host: host, port: port).flatMapThrowing { channel in
        HTTPConnection(
          channel: channel, tls: tls,
          handler: try channel.pipeline.syncOperations.handler(type: HTTPExchangeHandler.self))
      }.flatMap { connection in
        let limit = connection.channel.eventLoop.scheduleTask(in: Self.connectTimeout) {
          connection.close()
        }
        return ready.futureResult.map { connection }.always { _ in limit.cancel() }
      }.flatMapErrorThrowing { error in
        ready.fail(error)
        throw error
      }.get()
    } catch {
      throw HTTPFailure.neverSent("\(host):\(port): \(Self.reason(error))")
    }
  }

  /// In the system's words where there are any: `Connection refused`.
  static func reason(_ error: any Error) -> String {
    let cause = (error as? NIOConnectionError)?.connectionErrors.first?.error ?? error
    guard let code = (cause as? IOError)?.errnoCode else { return "\(cause)" }
    return String(cString: strerror(code))
  }
}
