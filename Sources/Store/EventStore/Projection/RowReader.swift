import Keyspace

/// Reads the content of a row, which may come from anywhere: checks every bound.
///
/// It does what `ByteReader` does for messages, for millions of events at a start: with ranges
/// instead of copies, and within this module, so that the compiler puts it where it is used.
struct RowReader {
  let bytes: [UInt8]
  private(set) var offset = 0

  init(_ bytes: [UInt8]) { self.bytes = bytes }

  var isAtEnd: Bool { offset >= bytes.count }

  mutating func byte() throws(ProjectionError) -> UInt8 {
    guard offset < bytes.count else { throw Self.cut }
    defer { offset += 1 }
    return bytes[offset]
  }

  mutating func varint() throws(ProjectionError) -> UInt64 {
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while true {
      let byte = try byte()
      if shift == 63, byte > 1 { throw .damaged("a number in a row is too large") }
      value |= UInt64(byte & 0x7F) << shift
      if byte & 0x80 == 0 { return value }
      shift += 7
    }
  }

  /// Eight bytes.
  mutating func fixed() throws(ProjectionError) -> UInt64 {
    guard bytes.count - offset >= 8 else { throw Self.cut }
    defer { offset += 8 }
    return UInt64(
      littleEndian: bytes.withUnsafeBytes {
        $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
      })
  }

  /// Where the bytes are that follow their length.
  mutating func range() throws(ProjectionError) -> Range<Int> {
    let length = try varint()
    guard length <= UInt64(bytes.count - offset) else { throw Self.cut }
    defer { offset += Int(length) }
    return offset..<(offset + Int(length))
  }

  mutating func text() throws(ProjectionError) -> String {
    String(decoding: bytes[try range()], as: UTF8.self)
  }

  private static let cut = ProjectionError.damaged("a row is truncated")
}

extension [UInt8] {
  mutating func append(varint value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    append(UInt8(rest))
  }

  mutating func append(fixed value: UInt64) {
    Swift.withUnsafeBytes(of: value.littleEndian) { append(contentsOf: $0) }
  }

  /// The bytes after their length.
  mutating func append(block: [UInt8]) {
    append(varint: UInt64(block.count))
    append(contentsOf: block)
  }

  mutating func append(text: String) {
    append(varint: UInt64(text.utf8.count))
    append(contentsOf: text.utf8)
  }
}
