import HTTPRelay
import NIOCore
import NIOHTTP1

/// A connection of HTTP/1.1, which carries one request after the other.
final class HTTP1Connection: ChannelDuplexHandler, RemovableChannelHandler {
  typealias InboundIn = HTTPServerRequestPart
  typealias OutboundIn = HTTPServerResponsePart
  typealias OutboundOut = HTTPServerResponsePart

  private let requests: HTTPRequestHandler
  /// While the handler is in the pipeline.
  private var context: ChannelHandlerContext?
  private var isReadPending = false

  let eventLoop: any EventLoop

  /// - Parameter requests: answers them; of this connection alone.
  init(_ requests: HTTPRequestHandler, eventLoop: any EventLoop) {
    self.requests = requests
    self.eventLoop = eventLoop
  }

  /// Whether the server works for the client, or sends it something.
  var isAnswering: Bool { requests.isAnswering }

  func handlerAdded(context: ChannelHandlerContext) {
    self.context = context
    requests.begin(on: self)
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    requests.leave()
    self.context = nil
  }

  func channelInactive(context: ChannelHandlerContext) {
    requests.end()
    context.fireChannelInactive()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    requests.receive(unwrapInboundIn(data))
  }

  func channelReadComplete(context: ChannelHandlerContext) {
    requests.readComplete()
    context.fireChannelReadComplete()
  }

  func read(context: ChannelHandlerContext) {
    if requests.isHeld || requests.isBodyWaiting {
      isReadPending = true
    } else {
      context.read()
    }
  }

  func channelWritabilityChanged(context: ChannelHandlerContext) {
    if context.channel.isWritable { requests.writeOn() }
    context.fireChannelWritabilityChanged()
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    // Whatever broke the connection (a reset, a protocol violation) ends it, and nothing else.
    context.close(promise: nil)
  }
}

extension HTTP1Connection: RequestTransport {
  var isHTTP2: Bool { false }
  var isWritable: Bool { context?.channel.isWritable ?? false }
  var clientAddress: String? { context?.channel.remoteAddress?.ipAddress }

  func stampHead() -> Bool { false }

  func write(_ part: HTTPServerResponsePart, promise: EventLoopPromise<Void>?) {
    guard let context else {
      promise?.fail(ChannelError.ioOnClosedChannel)
      return
    }
    context.write(wrapOutboundOut(part), promise: promise)
  }

  /// The channel counts all that waits.
  func write(counted part: ByteBuffer) { write(.body(.byteBuffer(part)), promise: nil) }

  func flush() { context?.flush() }

  func readOn() {
    guard isReadPending else { return }
    isReadPending = false
    context?.read()
  }

  func close() { context?.close(promise: nil) }
  func closeOutput() { context?.channel.close(mode: .output, promise: nil) }

  func takeMessages() {
    guard let context else { return }
    do {
      try WebSocketListener.join(context.pipeline.syncOperations)
    } catch {
      context.close(promise: nil)
    }
  }

  func handOver(to exchange: BackendExchange, through codec: [any ChannelHandler]) {
    guard let context else { return exchange.cancel() }
    let errors = try? context.pipeline.syncOperations.handler(type: HTTPProtocolErrorHandler.self)
    exchange.join(
      context.channel, through: codec, removing: [self] + (errors.map { [$0] } ?? []))
  }
}
