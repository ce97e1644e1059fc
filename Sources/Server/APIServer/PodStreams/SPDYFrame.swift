import NIOCore

/// A frame of SPDY/3, as far as streams into pods take any notice of it
/// (draft-mbelshe-httpbis-spdy-00, section 2.2).
enum SPDYFrame: Hashable {
  /// What a stream carries, or the next piece of it.
  case data(stream: UInt32, ByteBuffer)
  case ping(UInt32)
  /// Anything else, which changes nothing here: answers to new streams, settings, resets. A stream that
  /// is refused ends with the connection.
  case other

  /// Puts frames together from bytes as they come.
  struct Reader {
    /// More than any control frame of a node has.
    static let maximumControlBytes = 64 << 10

    struct Malformed: Error {}

    private var bytes = ByteBuffer()
    /// The data frame of which some is still to come.
    private var open: (stream: UInt32, byteCount: Int)?

    mutating func append(_ more: ByteBuffer) {
      if bytes.readableBytes > 0 {
        bytes.writeImmutableBuffer(more)
      } else {
        bytes = more
      }
    }

    /// The next frame; nil: more bytes have to come first.
    mutating func next() throws(Malformed) -> SPDYFrame? {
      if let open { return piece(of: open) }
      guard let head = bytes.getInteger(at: bytes.readerIndex, as: UInt64.self) else { return nil }
      let byteCount = Int(head & 0xFF_FFFF)
      if head >> 63 == 0 {
        bytes.moveReaderIndex(forwardBy: 8)
        return piece(of: (UInt32(head >> 32), byteCount))
      }
      guard byteCount <= Self.maximumControlBytes else { throw Malformed() }
      guard bytes.readableBytes >= 8 + byteCount else { return nil }
      bytes.moveReaderIndex(forwardBy: 8)
      defer { bytes.moveReaderIndex(forwardBy: byteCount) }
      let type = UInt16(truncatingIfNeeded: head >> 32)
      guard type == ControlType.ping.rawValue else { return .other }
      guard byteCount == 4, let id = bytes.getInteger(at: bytes.readerIndex, as: UInt32.self) else {
        throw Malformed()
      }
      return .ping(id)
    }

    private mutating func piece(of frame: (stream: UInt32, byteCount: Int)) -> SPDYFrame? {
      let count = min(frame.byteCount, bytes.readableBytes)
      let rest = frame.byteCount - count
      open = rest > 0 ? (frame.stream, rest) : nil
      guard count > 0 || rest == 0, let data = bytes.readSlice(length: count) else { return nil }
      return .data(stream: frame.stream, data)
    }
  }

  // MARK: Writing

  private enum ControlType: UInt16 {
    case synStream = 1
    case ping = 6
  }

  private static func control(_ type: ControlType, byteCount: Int) -> ByteBuffer {
    var frame = ByteBuffer()
    frame.writeInteger(0x8003 as UInt16)
    frame.writeInteger(type.rawValue)
    frame.writeInteger(UInt32(byteCount))
    return frame
  }

  /// - Parameter isLast: the stream carries no more in this direction.
  static func dataFrame(stream: UInt32, _ bytes: ByteBuffer, isLast: Bool = false) -> ByteBuffer {
    precondition(bytes.readableBytes < 1 << 24, "a frame length must fit in three bytes")
    var frame = ByteBuffer(integer: stream)
    frame.writeInteger((isLast ? 1 << 24 : 0) | UInt32(bytes.readableBytes))
    frame.writeImmutableBuffer(bytes)
    return frame
  }

  static func ping(answering id: UInt32) -> ByteBuffer {
    var frame = control(.ping, byteCount: 4)
    frame.writeInteger(id)
    return frame
  }

  /// Opens a stream with one header.
  ///
  /// - Parameter isFirst: of the connection's. The headers of all streams are one zlib stream
  ///   (RFC 1950), which begins with the first.
  static func synStream(_ id: UInt32, name: String, value: String, isFirst: Bool) -> ByteBuffer {
    var header = ByteBuffer(integer: 1 as UInt32)
    for text in [name, value] {
      header.writeInteger(UInt32(text.utf8.count))
      header.writeString(text)
    }
    // Stored blocks need neither a compressor nor SPDY's dictionary (RFC 1951, section 3.2.4). The
    // empty one after it makes a reader hand on what came before.
    let count = UInt16(header.readableBytes)
    var block = ByteBuffer(bytes: isFirst ? [0x78, 0x01, 0] : [0])
    block.writeInteger(count, endianness: .little)
    block.writeInteger(~count, endianness: .little)
    block.writeBuffer(&header)
    block.writeBytes([0, 0, 0, 0xFF, 0xFF])
    var frame = control(.synStream, byteCount: 10 + block.readableBytes)
    frame.writeInteger(id)
    // Neither another stream that it belongs to, nor a priority.
    frame.writeRepeatingByte(0, count: 6)
    frame.writeBuffer(&block)
    return frame
  }
}
