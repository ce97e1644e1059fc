import NIOCore

/// Encrypts the small parts of an answer as one record of TLS: headers, heads of frames and a short
/// body come one by one, and each would take a record, on both sides. What is larger goes as it is:
/// it may be shared with other connections, and would have to be copied.
final class GatheredWrites: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// So many are copied for less than a record of their own costs.
  static let gatheredBytes = 1_000

  private var gathered: ByteBuffer?
  /// What the head of HTTP/2 that is being written is to say besides; nil: nothing.
  var stamps: AnswerStamps?

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    var buffer = unwrapOutboundIn(data)
    if let stamps, let stamped = stamps.stamped(buffer, room: Self.gatheredBytes) {
      self.stamps = nil
      buffer = stamped
    }
    guard promise == nil,
      buffer.readableBytes <= Self.gatheredBytes - (gathered?.readableBytes ?? 0)
    else {
      release(context)
      return context.write(wrapOutboundOut(buffer), promise: promise)
    }
    if gathered == nil {
      gathered = buffer
    } else {
      gathered?.writeBuffer(&buffer)
    }
  }

  func flush(context: ChannelHandlerContext) {
    release(context)
    context.flush()
  }

  func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
    release(context)
    context.close(mode: mode, promise: promise)
  }

  private func release(_ context: ChannelHandlerContext) {
    guard let gathered else { return }
    self.gathered = nil
    context.write(wrapOutboundOut(gathered), promise: nil)
  }
}
