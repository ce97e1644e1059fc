import NIOCore
import NIOHTTP1
import NIOTLS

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

/// Completes a connection's pipeline with the protocol that ALPN has selected.
final class ProtocolSelector: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let ready: EventLoopPromise<Void>
  private let tls: ClientTLS?
  private let windowBytes: Int
  /// Set once `ready` has succeeded. With HTTP/2 it completes after the server's SETTINGS.
  private(set) var connection: EventLoopFuture<NegotiatedConnection>?

  /// - Parameter ready: Completes with the TLS handshake or, without TLS, with the connection.
  init(ready: EventLoopPromise<Void>, tls: ClientTLS?, windowBytes: Int) {
    self.ready = ready
    self.tls = tls
    self.windowBytes = windowBytes
  }

  func channelActive(context: ChannelHandlerContext) {
    context.fireChannelActive()
    if tls == nil { select(nil, context: context) }
  }

  func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
    guard case TLSUserEvent.handshakeCompleted(let negotiated) = event else { return }
    select(negotiated, context: context)
  }

  private func select(_ negotiated: String?, context: ChannelHandlerContext) {
    let (channel, pipeline) = (context.channel, context.pipeline.syncOperations)
    do {
      if negotiated == "h2" {
        let settings = channel.eventLoop.makePromise(of: Void.self)
        let handler = HTTP2Multiplexer(ready: settings, windowBytes: windowBytes)
        let shared = HTTP2Connection(channel: channel, tls: tls, handler: handler)
        connection = settings.futureResult.map { .shared(shared) }
        do { try pipeline.addHandlers(handler.makeCodec() + [handler]) } catch {
          settings.fail(error)
        }
      } else {
        let handler = HTTPExchangeHandler()
        try pipeline.addHTTPClientHandlers()
        try pipeline.addHandler(handler)
        connection = channel.eventLoop.makeSucceededFuture(
          .exclusive(HTTPConnection(channel: channel, tls: tls, handler: handler)))
      }
      ready.succeed(())
    } catch {
      errorCaught(context: context, error: error)
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    guard connection == nil else { return context.fireErrorCaught(error) }
    ready.fail(HTTPFailure.lost("\(error)"))
    context.close(promise: nil)
  }

  func channelInactive(context: ChannelHandlerContext) {
    ready.fail(HTTPFailure.lost("the server closed it"))
    context.fireChannelInactive()
  }
}
