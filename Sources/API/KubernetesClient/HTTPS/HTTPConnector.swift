import AdaptiveTimeout
import ConnectionSupport
import Foundation
import NIOConcurrencyHelpers
import NIOCore
import Outbound

/// Opens connections to one server.
struct HTTPConnector: Sendable {
  let host: String
  let port: Int
  let tls: Reloading<ClientTLS>?
  let proxy: ProxyServer?
  let group: any EventLoopGroup
  /// Shared with the client, which replaces it.
  var timeouts: NIOLockedValueBox<ClientTimeouts> = NIOLockedValueBox(
    ClientTimeouts(connectSeconds: 3, handshakeSeconds: 3, silenceSeconds: 12))
  /// The HTTP/2 flow control window of a connection and of each stream.
  var windowBytes: Int = ReceiveWindow.defaultBytes
  var rules: TransportRules = .failover

  /// For the handshakes through a proxy, which must first resolve and reach the server.
  static let tunnelTimeout: TimeAmount = .seconds(10)

  init(configuration: KubeConfiguration, group: any EventLoopGroup) throws {
    host = configuration.host
    port = configuration.port
    proxy = try configuration.selectedProxy()
    self.group = group
    try configuration.checkCredentials()
    tls = configuration.usesTLS ? try ClientTLS.reloading(configuration) : nil
  }

  /// The settings for a request that is sent now; nil without TLS.
  func currentTLS(for credential: IssuedCredential?) throws -> ClientTLS? {
    try tls?.current.presenting(credential)
  }

  /// Returns when the connection stands, TLS included. Failures are `HTTPFailure.neverSent`.
  func connect(tls: ClientTLS?) async throws -> NegotiatedConnection {
    var connector = Connector(host: host, port: port, tls: tls?.client, proxy: proxy)
    let (current, start) = (timeouts.withLockedValue { $0 }, NIODeadline.now())
    connector.connectTimeout = current.connect.amount
    connector.handshakeTimeout =
      proxy == nil ? current.handshake.amount : max(current.handshake.amount, Self.tunnelTimeout)
    connector.socketOptions = {
      $0.channelOption(.socketOption(.so_keepalive), value: 1)
        // Ends idle connections and quiet streams whose peer has become unreachable.
        .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 5)
        .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 2)
        .channelOption(.tcpOption(.init(rawValue: TCP_USER_TIMEOUT)), value: rules.unreachableMilliseconds)
    }
    do {
      let connection = try await connector.connect(on: group.next()) { channel, negotiated in
        try NegotiatedConnection.start(negotiated, on: channel, tls: tls, windowBytes: windowBytes)
      }.flatMap { $0 }.get()
      timeouts.withLockedValue { $0.connected(after: .now() - start) }
      return connection
    } catch {
      switch (error as? ConnectionError)?.cause {
      case .dial(_, ETIMEDOUT): timeouts.withLockedValue { $0.connect.expire() }
      case .handshakeTimeout: timeouts.withLockedValue { $0.handshake.expire() }
      default: break
      }
      let route = proxy.map { " through the proxy \($0.authority)" } ?? ""
      let server = Connector.authority(host: host, port: port)
      throw HTTPFailure.neverSent("\(server)\(route): \(Self.reason(error))")
    }
  }

  /// In the system's words where there are any: `Connection refused`.
  private static func reason(_ error: any Error) -> String {
    guard let error = error as? ConnectionError else { return "\(error)" }
    return switch error.cause {
    case .dial(_, let code): String(cString: strerror(code))
    case .closed: "the server closed the connection"
    case .certificate(let text):
      "\(text); check server, certificate-authority and tls-server-name in the kubeconfig"
    default: error.reason
    }
  }
}
