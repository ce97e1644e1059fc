import CZlib

/// Decompresses a whole gzip body (RFC 1952).
package enum GzipDecoder {
  /// The largest window, and zlib's flag for the gzip wrapper.
  private static let windowBits: Int32 = 15 + 16

  /// Returns nil if the body is damaged or holds more than `limit` bytes.
  package static func decode(_ body: [UInt8], limit: Int) -> [UInt8]? {
    // zlib keeps the address, so it must not change.
    let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    stream.initialize(to: z_stream())
    defer { stream.deallocate() }
    guard
      inflateInit2_(stream, windowBits, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
    else { return nil }
    defer { inflateEnd(stream) }
    var (input, output, chunk) = (body, [UInt8](), [UInt8](repeating: 0, count: 1 << 16))
    var result = Z_OK
    input.withUnsafeMutableBufferPointer { input in
      (stream.pointee.next_in, stream.pointee.avail_in) = (input.baseAddress, uInt(input.count))
      while result == Z_OK, output.count <= limit {
        chunk.withUnsafeMutableBufferPointer { chunk in
          (stream.pointee.next_out, stream.pointee.avail_out) = (
            chunk.baseAddress, uInt(chunk.count)
          )
          result = inflate(stream, Z_NO_FLUSH)
        }
        output += chunk.dropLast(Int(stream.pointee.avail_out))
      }
    }
    return result == Z_STREAM_END && output.count <= limit ? output : nil
  }
}
