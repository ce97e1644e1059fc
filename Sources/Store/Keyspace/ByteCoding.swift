#if canImport(Glibc)
  import Glibc
#else
  import Darwin
#endif

/// Builds the bytes of a message.
package struct ByteWriter {
  package private(set) var bytes: [UInt8] = []

  package init(reserving capacity: Int) { bytes.reserveCapacity(capacity) }

  package mutating func byte(_ value: UInt8) { bytes.append(value) }

  package mutating func fixed(_ value: UInt64) {
    withUnsafeBytes(of: value.littleEndian) { bytes.append(contentsOf: $0) }
  }

  package mutating func varint(_ value: UInt64) {
    var rest = value
    while rest >= 0x80 {
      bytes.append(UInt8(truncatingIfNeeded: rest) | 0x80)
      rest >>= 7
    }
    bytes.append(UInt8(rest))
  }

  package mutating func block(_ block: [UInt8]) {
    varint(UInt64(block.count))
    bytes += block
  }

  package mutating func text(_ text: String) {
    varint(UInt64(text.utf8.count))
    bytes += text.utf8
  }
}

/// Reads bytes that may come from anywhere: checks every bound, and allocates nothing that the
/// bytes don't hold.
package struct ByteReader {
  private let bytes: [UInt8]
  package private(set) var offset = 0

  package init(_ bytes: [UInt8]) { self.bytes = bytes }

  package mutating func byte() throws(CodecError) -> UInt8 {
    guard offset < bytes.count else { throw .truncated(offset: offset) }
    offset += 1
    return bytes[offset - 1]
  }

  package mutating func fixed() throws(CodecError) -> UInt64 {
    guard bytes.count - offset >= 8 else { throw .truncated(offset: bytes.count) }
    let value = bytes.withUnsafeBytes {
      $0.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
    }
    offset += 8
    return UInt64(littleEndian: value)
  }

  package mutating func varint() throws(CodecError) -> UInt64 {
    let start = offset
    var value: UInt64 = 0
    var shift: UInt64 = 0
    while true {
      let byte = try byte()
      if shift == 63, byte > 1 { throw .malformed(offset: start, reason: "a number is too large") }
      value |= UInt64(byte & 0x7F) << shift
      if byte & 0x80 == 0 { return value }
      shift += 7
    }
  }

  package mutating func count(limit: Int, of what: String) throws(CodecError) -> Int {
    let start = offset
    let count = try varint()
    // Each takes at least two bytes, so a count beyond what is left is a lie.
    guard count <= UInt64(limit), count <= UInt64(bytes.count - offset) else {
      throw .malformed(offset: start, reason: "too many \(what): \(count)")
    }
    return Int(count)
  }

  package mutating func block(limit: Int) throws(CodecError) -> [UInt8] {
    copy(try place(limit: limit))
  }

  /// Where the next block is; goes on behind it.
  mutating func place(limit: Int) throws(CodecError) -> Range<Int> {
    let length = try length(limit: limit)
    defer { offset += length }
    return offset..<(offset + length)
  }

  /// A block that is there, with a revision inserted.
  func bytes(in range: Range<Int>, stamped revision: Revision, at offset: Int) -> [UInt8] {
    bytes.withUnsafeBytes {
      RevisionStamp.insert(revision, into: UnsafeRawBufferPointer(rebasing: $0[range]), at: offset)
    }
  }

  /// Bytes that are there, in an array of their own.
  private func copy(_ range: Range<Int>) -> [UInt8] {
    if range.isEmpty { return [] }
    return bytes.withUnsafeBytes { bytes in
      [UInt8](unsafeUninitializedCapacity: range.count) { buffer, count in
        UnsafeMutableRawBufferPointer(buffer).copyMemory(
          from: UnsafeRawBufferPointer(rebasing: bytes[range]))
        count = range.count
      }
    }
  }

  /// Where the next so many texts are, their lengths included; goes on behind them.
  mutating func texts(_ count: Int) throws(CodecError) -> Range<Int> {
    let start = offset
    for _ in 0..<count { offset += try length(limit: TransactionLimits.textBytes) }
    return start..<offset
  }

  /// Reads from there again.
  mutating func goBack(to place: Int) { offset = place }

  /// Whether bytes that are there are these.
  func has(_ others: [UInt8], in range: Range<Int>) -> Bool {
    guard others.count == range.count else { return false }
    return bytes.withUnsafeBytes { bytes in
      others.withUnsafeBytes { others in
        guard let left = bytes.baseAddress, let right = others.baseAddress else { return true }
        return memcmp(left + range.lowerBound, right, others.count) == 0
      }
    }
  }

  func bytes(in range: Range<Int>) -> [UInt8] { copy(range) }

  private mutating func length(limit: Int) throws(CodecError) -> Int {
    let start = offset
    let length = try varint()
    guard length <= UInt64(limit) else {
      throw .malformed(offset: start, reason: "length \(length) exceeds \(limit)")
    }
    guard length <= UInt64(bytes.count - offset) else { throw .truncated(offset: bytes.count) }
    return Int(length)
  }

  package mutating func text() throws(CodecError) -> String {
    let start = offset
    let length = try length(limit: TransactionLimits.textBytes)
    if length == 0 { return "" }
    defer { offset += length }
    let bytes = bytes[offset..<(offset + length)]
    // Most are ASCII, of which there is nothing to validate.
    if bytes.allSatisfy({ $0 < 0x80 }) { return String(decoding: bytes, as: UTF8.self) }
    guard let text = String(validating: bytes, as: UTF8.self) else {
      throw .malformed(offset: start, reason: "a string is not UTF-8")
    }
    return text
  }

  package func end() throws(CodecError) {
    if offset != bytes.count { throw .malformed(offset: offset, reason: "trailing bytes") }
  }
}
