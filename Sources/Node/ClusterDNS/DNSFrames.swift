import NIOCore

/// Messages over TCP: each has its length in front (RFC 1035, section 4.2.2).
struct DNSFrames: ByteToMessageDecoder {
  typealias InboundOut = ByteBuffer

  mutating func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws
    -> DecodingState
  {
    guard let message = buffer.readLengthPrefixedSlice(as: UInt16.self) else {
      return .needMoreData
    }
    context.fireChannelRead(wrapInboundOut(message))
    return .continue
  }

  static func frame(_ message: [UInt8]) -> ByteBuffer {
    // No message is longer: answers are cut, and questions are short.
    var buffer = ByteBuffer(integer: UInt16(clamping: message.count))
    buffer.writeBytes(message.prefix(Int(UInt16.max)))
    return buffer
  }
}
