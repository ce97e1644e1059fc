import NIOCore
import NIOWebSocket

/// Stands between a client's WebSocket messages and the relay to a node.
final class PodStreamHandler: ChannelDuplexHandler {
  typealias InboundIn = WebSocketFrame
  typealias InboundOut = ByteBuffer
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = WebSocketFrame

  /// Of one frame of a client.
  private static let maximumFrameBytes = 1 << 20

  private var payload: PodStreamUpgrade.Payload
  private var hasBegun = false
  private var hasSaidEnd = false
  /// When all that was written so far has gone.
  private var lastWrite: EventLoopFuture<Void>?

  init(_ payload: PodStreamUpgrade.Payload) { self.payload = payload }

  /// This and what it takes to read and write messages, in the order of the pipeline.
  static func handlers(_ payload: PodStreamUpgrade.Payload) -> [any ChannelHandler] {
    [
      ByteToMessageHandler(WebSocketFrameDecoder(maxFrameSize: maximumFrameBytes)),
      WebSocketFrameEncoder(), WebSocketProtocolErrorHandler(isServer: true),
      PodStreamHandler(payload),
    ]
  }

  // MARK: From the client

  /// The relay asks for bytes once it can pass them on.
  func read(context: ChannelHandlerContext) {
    if !hasBegun {
      hasBegun = true
      if case .channels(let channels) = payload {
        write(channels.greeting, context)
        context.flush()
        passOn(channels.opening, context)
        context.fireChannelReadComplete()
      }
    }
    context.read()
  }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    switch frame.opcode {
    case .binary, .text, .continuation:
      let message = frame.unmaskedData
      switch payload {
      case .bytes: passOn(message, context)
      case .channels(var channels):
        let sent = channels.sent(message, isFirst: frame.opcode != .continuation)
        payload = .channels(channels)
        if let sent { passOn(sent, context) }
      }
    case .ping:
      // Who takes no answers gets none: they would be kept.
      guard context.channel.isWritable else { return }
      let pong = WebSocketFrame(fin: true, opcode: .pong, data: frame.unmaskedData)
      context.writeAndFlush(wrapOutboundOut(pong), promise: nil)
    case .connectionClose: close(context, .normalClosure, mode: .all, promise: nil)
    default: break
    }
  }

  private func passOn(_ bytes: ByteBuffer, _ context: ChannelHandlerContext) {
    if bytes.readableBytes > 0 { context.fireChannelRead(wrapInboundOut(bytes)) }
  }

  // MARK: From the node

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    let bytes = unwrapOutboundIn(data)
    switch payload {
    case .bytes: if bytes.readableBytes > 0 { write(bytes, context) }
    case .channels(var channels):
      do {
        let output = try channels.received(bytes)
        payload = .channels(channels)
        for message in output.messages { write(message, context) }
        if output.answer.readableBytes > 0 {
          passOn(output.answer, context)
          context.fireChannelReadComplete()
        }
      } catch {
        close(context, .unexpectedServerError, mode: .all, promise: nil)
      }
    }
    // Whoever writes nothing wants to know when all before it has gone.
    guard let promise else { return }
    guard let lastWrite else { return promise.succeed() }
    lastWrite.cascade(to: promise)
  }

  private func write(_ message: ByteBuffer, _ context: ChannelHandlerContext) {
    let frame = WebSocketFrame(fin: true, opcode: .binary, data: message)
    let written = context.eventLoop.makePromise(of: Void.self)
    lastWrite = written.futureResult
    context.write(wrapOutboundOut(frame), promise: written)
  }

  func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    if mode != .input, !hasSaidEnd, case .channels(let channels) = payload,
      let interruption = channels.interruption
    {
      write(interruption, context)
    }
    close(context, .normalClosure, mode: mode, promise: promise)
  }

  /// Tells the client that no more comes, and ends the connection after that.
  private func close(
    _ context: ChannelHandlerContext, _ code: WebSocketErrorCode, mode: CloseMode,
    promise: EventLoopPromise<Void>?
  ) {
    guard mode != .input, !hasSaidEnd else { return context.close(mode: mode, promise: promise) }
    hasSaidEnd = true
    var reason = ByteBuffer()
    reason.write(webSocketErrorCode: code)
    let frame = WebSocketFrame(fin: true, opcode: .connectionClose, data: reason)
    let written = context.eventLoop.makePromise(of: Void.self)
    context.writeAndFlush(wrapOutboundOut(frame), promise: written)
    let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
    written.futureResult.whenComplete { _ in bound.value.close(mode: mode, promise: promise) }
  }
}
