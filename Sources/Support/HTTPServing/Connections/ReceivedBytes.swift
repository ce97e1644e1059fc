import NIOCore

/// Hands what TLS has decrypted on in a buffer of its own size.
///
/// The TLS handler decrypts into 32 KiB that it uses again, unless somebody still has them: HTTP/2
/// keeps the last bytes it was given, and so each connection had two such buffers, and made another
/// one for each request.
final class ReceivedBytes: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer
  typealias InboundOut = ByteBuffer

  /// More is rather passed on than copied.
  static let copiedBytes = 8 * 1024

  /// Whether the TLS handler's buffer may lie in memory that was used before, for something else or
  /// for a large request.
  private var isUsed = true

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    let buffer = unwrapInboundIn(data)
    guard buffer.readableBytes <= Self.copiedBytes else {
      isUsed = true
      return context.fireChannelRead(data)
    }
    if isUsed {
      isUsed = false
      MemoryPages.giveBack(after: buffer)
    }
    var copy = context.channel.allocator.buffer(capacity: buffer.readableBytes)
    copy.writeImmutableBuffer(buffer)
    context.fireChannelRead(wrapInboundOut(copy))
  }
}
