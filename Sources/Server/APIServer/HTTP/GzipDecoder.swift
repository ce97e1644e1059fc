import CZlib

/// Decompresses a whole gzip body (RFC 1952).
enum GzipDecoder {
  /// The largest window, and zlib's flag for the gzip wrapper.
  private static let windowBits: Int32 = 15 + 16

  /// Returns nil if the body is damaged or holds more than `limit` bytes.
  static func decode(_ body: [UInt8], limit: Int) -> [UInt8]? {
    // zlib keeps the address, so it must not change.
    let stream = UnsafeMutablePointer<z_stream>.allocate(capacity: 1)
    stream.initialize(to: z_stream())
    defer { stream.deallocate() }
    guard
      inflateInit2_(stream, windowBits, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
    else { return nil }
    defer { inflateEnd(stream) }
    var (input, output) = (body, [UInt8](repeating: 0, count: limit))
    let result = input.withUnsafeMutableBufferPointer { input in
      output.withUnsafeMutableBufferPointer { output in
        (stream.pointee.next_in, stream.pointee.avail_in) = (input.baseAddress, uInt(input.count))
        (stream.pointee.next_out, stream.pointee.avail_out) = (output.baseAddress, uInt(limit))
        return inflate(stream, Z_FINISH)
      }
    }
    return result == Z_STREAM_END ? Array(output.prefix(Int(stream.pointee.total_out))) : nil
  }
}
