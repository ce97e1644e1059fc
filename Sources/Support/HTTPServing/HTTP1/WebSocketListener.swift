import NIOCore
import NIOHTTP1
import NIOWebSocket

/// Reads what a client sends whose part it is to listen: whether the server is still there, and that it has
/// heard enough. Stands before HTTP's handlers, which would keep what is none of theirs.
final class WebSocketListener: ChannelInboundHandler {
  typealias InboundIn = WebSocketFrame
  typealias OutboundOut = ByteBuffer

  /// Has a connection that was granted messages read them.
  static func join(_ pipeline: ChannelPipeline.SynchronousOperations) throws {
    let position = ChannelPipeline.SynchronousOperations.Position.before(
      try pipeline.handler(type: HTTPResponseEncoder.self))
    try pipeline.addHandlers(
      [ByteToMessageHandler(WebSocketFrameDecoder()), WebSocketListener()], position: position)
  }

  // HTTP's handlers want nothing read until the answer is complete.
  func handlerAdded(context: ChannelHandlerContext) { context.read() }
  func channelReadComplete(context: ChannelHandlerContext) { context.read() }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let frame = unwrapInboundIn(data)
    switch frame.opcode {
    case .ping:
      // Who takes no answers gets none: they would be kept.
      guard context.channel.isWritable else { return }
      context.writeAndFlush(
        wrapOutboundOut(WebSocketFrames.pong(frame.unmaskedData)), promise: nil)
    case .connectionClose:
      let written = context.eventLoop.makePromise(of: Void.self)
      context.writeAndFlush(wrapOutboundOut(WebSocketFrames.end), promise: written)
      let bound = NIOLoopBound(context, eventLoop: context.eventLoop)
      written.futureResult.whenComplete { _ in bound.value.close(promise: nil) }
    default: break
    }
  }

  func errorCaught(context: ChannelHandlerContext, error: any Error) {
    context.close(promise: nil)
  }
}
