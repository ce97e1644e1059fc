import NIOCore
import NIOHPACK
import NIOHTTP2

/// Sends the headers that do not fit into one HEADERS frame as CONTINUATION frames (RFC 9113,
/// section 6.10), as for a token with many groups.
///
/// NIOHTTP2 cannot write those frames, so this handler sits below it and appends them. Their fields
/// are literals without indexing, which leave the HPACK table as the library knows it.
final class HeaderContinuations: ChannelOutboundHandler {
  typealias OutboundIn = ByteBuffer
  typealias OutboundOut = ByteBuffer

  /// The frame size that every server accepts.
  private static let frameBytes: Int = 16_384
  /// Huffman coding can take 30 bits for a byte.
  private static let libraryBytes: Int = frameBytes / 4
  private static let frameHeaderBytes: Int = 9
  private static let endHeaders: UInt8 = 0x04

  /// The encoded fields that await the HEADERS frame of a stream.
  private var pending: [HTTP2StreamID: ByteBuffer] = [:]
  /// The bytes until the next frame begins; at first those of the connection preface.
  private var remaining: Int = 24

  /// Returns the fields for the library to encode, and retains the others.
  func split(_ block: HPACKHeaders, of stream: HTTP2StreamID) -> HPACKHeaders {
    var size = 0
    let first = block.firstIndex { name, value, _ in
      size += name.utf8.count + value.utf8.count + 8
      return size > Self.libraryBytes
    }
    guard let first else { return block }
    var fields = ByteBuffer()
    for (name, value, _) in block[first...] {
      fields.writeInteger(UInt8(0))
      Self.write(literal: name, to: &fields)
      Self.write(literal: value, to: &fields)
    }
    pending[stream] = fields
    var leading = HPACKHeaders()
    for (name, value, indexing) in block[..<first] {
      leading.add(name: name, value: value, indexing: indexing)
    }
    return leading
  }

  /// The library begins each frame with a buffer of its own.
  func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
    var buffer = unwrapOutboundIn(data)
    let start = buffer.readerIndex
    guard remaining == 0, let lengthAndType: UInt32 = buffer.getInteger(at: start),
      let flags: UInt8 = buffer.getInteger(at: start + 4),
      let stream: Int32 = buffer.getInteger(at: start + 5)
    else {
      remaining -= buffer.readableBytes
      return context.write(data, promise: promise)
    }
    remaining = Self.frameHeaderBytes + Int(lengthAndType >> 8) - buffer.readableBytes
    guard lengthAndType & 0xFF == 0x01, !pending.isEmpty else {
      return context.write(data, promise: promise)
    }
    let id = HTTP2StreamID(stream)
    // Streams open in order, so the earlier ones were cancelled before they were sent.
    defer { pending = pending.filter { $0.key > id } }
    guard var fields = pending[id] else { return context.write(data, promise: promise) }
    buffer.setInteger(flags & ~Self.endHeaders, at: start + 4)
    while fields.readableBytes > 0,
      var fragment = fields.readSlice(length: min(fields.readableBytes, Self.frameBytes))
    {
      buffer.writeInteger(UInt32(fragment.readableBytes) << 8 | 0x09)
      buffer.writeInteger(fields.readableBytes == 0 ? Self.endHeaders : 0)
      buffer.writeInteger(stream)
      buffer.writeBuffer(&fragment)
    }
    context.write(wrapOutboundOut(buffer), promise: promise)
  }

  /// Writes a string without Huffman coding (RFC 7541, sections 5.1 and 5.2).
  private static func write(literal text: String, to buffer: inout ByteBuffer) {
    var length = text.utf8.count
    if length >= 127 {
      buffer.writeInteger(UInt8(127))
      length -= 127
      while length >= 128 {
        buffer.writeInteger(UInt8(length & 127 | 128))
        length >>= 7
      }
    }
    buffer.writeInteger(UInt8(length))
    buffer.writeString(text)
  }
}
