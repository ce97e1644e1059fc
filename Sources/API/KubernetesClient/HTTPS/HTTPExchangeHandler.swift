import NIOCore
import NIOHTTP1

/// Runs one exchange at a time on one HTTP/1.1 connection.
///
/// Confined to its event loop; `HTTPConnection` is what other threads hold.
final class HTTPExchangeHandler: ChannelInboundHandler {
  typealias InboundIn = HTTPClientResponsePart
  typealias OutboundOut = HTTPClientRequestPart

  /// Nil while the connection is idle or closed.
  private var reader: ResponseReader?
  private var keepsAlive = true
  private var timeout: Scheduled<Void>?
  private var context: ChannelHandlerContext?

  func handlerAdded(context: ChannelHandlerContext) { self.context = context }
  func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

  /// Sends the request. Fails its promise with `neverSent` where the connection is gone.
  func start(_ exchange: HTTPExchange) {
    guard reader == nil, keepsAlive, let context, context.channel.isActive else {
      exchange.promise.fail(HTTPFailure.neverSent("the connection was closed"))
      return
    }
    do { try exchange.request.validate() } catch { return exchange.promise.fail(error) }
    reader = ResponseReader(exchange)
    scheduleTimeout(on: context.eventLoop)
    context.write(wrapOutboundOut(.head(exchange.request.head)), promise: nil)
    if let body = exchange.request.body {
      let buffer = context.channel.allocator.buffer(bytes: body)
      context.write(wrapOutboundOut(.body(.byteBuffer(buffer))), promise: nil)
    }
    context.writeAndFlush(wrapOutboundOut(.end(nil)), promise: nil)
  }

  /// Schedules one timer for the earlier of both limits. Reads only move `lastRead`.
  private func scheduleTimeout(on loop: any EventLoop) {
    guard let deadline = reader?.deadline else { return }
    let bound = NIOLoopBound(self, eventLoop: loop)
    timeout = loop.scheduleTask(deadline: deadline) {
      let handler = bound.value
      if let failure = handler.reader?.expiry(at: deadline) {
        handler.fail(failure)
      } else {
        handler.scheduleTimeout(on: loop)
      }
    }
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    guard let reader else { return }
    switch unwrapInboundIn(data) {
    case .head(let head):
      keepsAlive = head.isKeepAlive
      reader.receive(
        head: HTTPAnswer(
          status: Int(head.status.code), headers: head.headers.map { ($0.name, $0.value) },
          body: [], keepsAlive: head.isKeepAlive))
    case .body(let buffer):
      do { try reader.receive(body: buffer) } catch { fail(error) }
    case .end:
      // 1xx answers announce the real one.
      guard reader.hasHead else { return }
      self.reader = nil
      timeout.take()?.cancel()
      reader.finish()
      if !keepsAlive { context.close(promise: nil) }
    }
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    reader?.lastRead = .now()
    do { try reader?.flush() } catch { fail(error) }
    context.fireChannelReadComplete()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    fail(HTTPFailure.lost("\(error)"))
  }

  func channelInactive(context: ChannelHandlerContext) {
    fail(HTTPFailure.lost("the server closed it"))
    context.fireChannelInactive()
  }

  /// Ends what runs with `error` and closes the connection.
  func fail(_ error: any Error) {
    keepsAlive = false
    timeout.take()?.cancel()
    reader.take()?.fail(error)
    context?.close(promise: nil)
  }
}

/// One HTTP/1.1 connection to the server, as every thread may hold it.
struct HTTPConnection: Sendable {
  let channel: any Channel
  /// The credentials that the connection was opened with; nil without TLS.
  let tls: ClientTLS?
  private let handler: NIOLoopBound<HTTPExchangeHandler>

  /// On the channel's event loop only.
  init(channel: any Channel, tls: ClientTLS?, handler: HTTPExchangeHandler) {
    self.channel = channel
    self.tls = tls
    self.handler = NIOLoopBound(handler, eventLoop: channel.eventLoop)
  }

  var isActive: Bool { channel.isActive }

  func close() { channel.close(promise: nil) }

  /// Runs one exchange; cancelling the task closes the connection.
  func perform(_ request: HTTPExchange.Request) async throws -> HTTPAnswer {
    let promise = channel.eventLoop.makePromise(of: HTTPAnswer.self)
    let exchange = HTTPExchange(request, promise: promise)
    return try await withTaskCancellationHandler {
      channel.eventLoop.execute { handler.value.start(exchange) }
      return try await promise.futureResult.get()
    } onCancel: {
      channel.eventLoop.execute { handler.value.fail(CancellationError()) }
    }
  }
}
