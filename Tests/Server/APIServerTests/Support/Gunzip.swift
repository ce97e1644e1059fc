import CZlib

/// The bytes that gzip's form is of; nil for anything else.
func gunzip(_ bytes: [UInt8]) -> [UInt8]? {
  var stream = z_stream()
  var input = bytes
  var output: [UInt8] = []
  var room = [UInt8](repeating: 0, count: 1 << 16)
  return input.withUnsafeMutableBufferPointer { input in
    // 16 asks for gzip's head and end, 15 for what was looked for anywhere.
    guard
      inflateInit2_(&stream, 15 + 16, ZLIB_VERSION, Int32(MemoryLayout<z_stream>.size)) == Z_OK
    else { return nil }
    defer { inflateEnd(&stream) }
    stream.next_in = input.baseAddress
    stream.avail_in = UInt32(input.count)
    while true {
      let result = room.withUnsafeMutableBufferPointer { room in
        stream.next_out = room.baseAddress
        stream.avail_out = UInt32(room.count)
        return inflate(&stream, Z_NO_FLUSH)
      }
      output += room.dropLast(Int(stream.avail_out))
      if result == Z_STREAM_END { return stream.avail_in == 0 ? output : nil }
      guard result == Z_OK else { return nil }
    }
  }
}
