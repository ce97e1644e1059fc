import NIOCore

/// Gives back the memory in which a connection's last large answer was encrypted, once the
/// connection is quiet.
///
/// The TLS handler encrypts everything into one buffer that it keeps, and that is as large as the
/// largest answer made it. Of a thousand informers that have listed and now watch, those buffers
/// were most of the server's memory. This handler stands between TLS and the socket, where it sees
/// the buffer. Its address space stays; only what is in it goes.
final class SentPages: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// After the first one, an answer up to here costs no more than its write.
  static let smallBytes = 16 * 1024
  static let quiet = TimeAmount.milliseconds(100)

  /// The last write since a large one. As long as it is held here nobody else writes to its memory:
  /// the TLS handler sees that it is shared, and takes another buffer for what comes next.
  private var last: ByteBuffer?
  /// A new connection's buffer may lie in memory that was used before.
  private var isFirst = true
  private var lastWrite = NIODeadline.uptimeNanoseconds(0)
  private var timer: Scheduled<Void>?

  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    let buffer = unwrapOutboundIn(data)
    if isFirst || last != nil || buffer.writerIndex > Self.smallBytes {
      isFirst = false
      last = buffer
      lastWrite = context.eventLoop.now
      if timer == nil { schedule(at: lastWrite + Self.quiet, context) }
    }
    context.write(data, promise: promise)
  }

  func handlerRemoved(context: ChannelHandlerContext) {
    timer?.cancel()
    timer = nil
    last = nil
  }

  private func schedule(at deadline: NIODeadline, _ context: ChannelHandlerContext) {
    let bound = NIOLoopBound((handler: self, context: context), eventLoop: context.eventLoop)
    timer = context.eventLoop.scheduleTask(deadline: deadline) {
      let (handler, context) = bound.value
      handler.timer = nil
      handler.giveBack(context)
    }
  }

  private func giveBack(_ context: ChannelHandlerContext) {
    guard let buffer = last else { return }
    let due = lastWrite + Self.quiet
    guard due <= context.eventLoop.now else { return schedule(at: due, context) }
    // What the socket has not taken yet is still needed.
    let waiting = try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)
    guard waiting == 0 else { return schedule(at: context.eventLoop.now + Self.quiet, context) }
    last = nil
    MemoryPages.giveBack(buffer)
  }
}
