import NIOCore
import NIOHTTP1
import Outbound

/// A connection of either protocol.
enum NegotiatedConnection: Sendable {
  /// HTTP/1.1: one exchange at a time.
  case exclusive(HTTPConnection)
  case shared(HTTP2Connection)

  func perform(_ request: HTTPExchange.Request) async throws -> HTTPAnswer {
    switch self {
    case .exclusive(let connection): try await connection.perform(request)
    case .shared(let connection): try await connection.perform(request)
    }
  }

  var isShared: Bool {
    if case .shared = self { true } else { false }
  }
}

extension NegotiatedConnection {
  /// Completes a connection's pipeline with the protocol that ALPN has selected. With HTTP/2 the
  /// result follows the server's SETTINGS.
  static func start(
    _ negotiated: String?, on channel: any Channel, tls: ClientTLS?, windowBytes: Int
  ) throws -> EventLoopFuture<NegotiatedConnection> {
    let pipeline = channel.pipeline.syncOperations
    guard negotiated == "h2" else {
      let handler = HTTPExchangeHandler()
      try pipeline.addHandlers([
        HTTPRequestEncoder(), ByteToMessageHandler(ResponseDecoder()), handler,
      ])
      return channel.eventLoop.makeSucceededFuture(
        .exclusive(HTTPConnection(channel: channel, tls: tls, handler: handler)))
    }
    let settings = channel.eventLoop.makePromise(of: Void.self)
    let handler = HTTP2Multiplexer(ready: settings, windowBytes: windowBytes)
    let shared = HTTP2Connection(channel: channel, tls: tls, handler: handler)
    do { try pipeline.addHandlers(handler.makeCodec() + [handler]) } catch { settings.fail(error) }
    return settings.futureResult.map { .shared(shared) }
  }
}
