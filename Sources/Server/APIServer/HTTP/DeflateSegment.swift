import CZlib
import NIOCore

/// Non-final DEFLATE blocks (RFC 1951) that refer to no earlier data and end on a byte boundary.
/// Segments can therefore follow each other in any order.
struct DeflateSegment: Sendable {
  let bytes: [UInt8]
  /// The length and CRC-32 of the uncompressed data.
  let length: Int
  let checksum: UInt

  init(_ data: ByteBuffer) {
    var output = ByteBuffer()
    // On pods, level 3 is as fast as level 1, and its output is quicker to inflate. A negative
    // window size omits the wrapper.
    GzipStream(level: 3, window: -MAX_WBITS).flush(data, to: &output)
    bytes = Array(buffer: output)
    length = data.readableBytes
    checksum = data.withUnsafeReadableBytes {
      crc32(0, $0.baseAddress?.assumingMemoryBound(to: UInt8.self), UInt32($0.count))
    }
  }
}

/// Joins segments into a single gzip member (RFC 1952), because some clients read only the first.
struct GzipMember {
  /// DEFLATE, with no flags or time, from an unknown system.
  static let header: [UInt8] = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]
  private static let emptyFinalBlock: [UInt8] = [3, 0]

  private var length: Int = 0
  private var checksum: UInt = 0

  mutating func append(_ segment: DeflateSegment, to output: inout ByteBuffer) {
    output.writeBytes(segment.bytes)
    checksum = crc32_combine(checksum, segment.checksum, segment.length)
    length += segment.length
  }

  func finish(to output: inout ByteBuffer) {
    output.writeBytes(Self.emptyFinalBlock)
    output.writeInteger(UInt32(truncatingIfNeeded: checksum), endianness: .little)
    output.writeInteger(UInt32(truncatingIfNeeded: length), endianness: .little)
  }
}
