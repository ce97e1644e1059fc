/// Writes nested messages into one allocation, and inserts each length when its message ends.
struct ProtobufBuffer: ~Copyable {
  private static let longestVarint: Int = 10

  private var start: UnsafeMutablePointer<UInt8>
  private var capacity: Int
  private(set) var count: Int = 0

  init(capacity: Int) {
    self.capacity = max(capacity, 64)
    start = .allocate(capacity: self.capacity)
  }

  deinit { start.deallocate() }

  var bytes: [UInt8] { Array(UnsafeBufferPointer(start: start, count: count)) }

  mutating func truncate(to offset: Int) { count = min(count, offset) }

  mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) {
    guard let first = bytes.baseAddress else { return }
    reserve(bytes.count)
    (start + count).initialize(from: first, count: bytes.count)
    count += bytes.count
  }

  mutating func append(_ bytes: [UInt8]) { bytes.withUnsafeBufferPointer { append($0) } }

  mutating func integer(_ value: Int64, field number: Int) {
    varint(UInt64(number) << 3)
    varint(UInt64(bitPattern: value))
  }

  /// Writes the tag and the length of a length-delimited field.
  mutating func header(field number: Int, length: Int) {
    varint(UInt64(number) << 3 | 2)
    varint(UInt64(length))
  }

  mutating func data(_ bytes: UnsafeBufferPointer<UInt8>, field number: Int) {
    header(field: number, length: bytes.count)
    append(bytes)
  }

  /// Begins a message, and returns the offset to pass to `endMessage`.
  mutating func beginMessage(field number: Int) -> Int {
    header(field: number, length: 0)
    return count
  }

  mutating func endMessage(_ offset: Int) {
    let length = count - offset
    guard length >= 0x80 else {
      start[offset - 1] = UInt8(length)
      return
    }
    let added = (Int.bitWidth - length.leadingZeroBitCount - 1) / 7
    reserve(added)
    (start + offset + added).update(from: start + offset, count: length)
    // The message is longer than any varint, so `varint` does not reallocate.
    count = offset - 1
    varint(UInt64(length))
    count += length
  }

  @inline(__always)
  private mutating func varint(_ value: UInt64) {
    reserve(Self.longestVarint)
    var rest = value
    while rest >= 0x80 {
      start[count] = UInt8(truncatingIfNeeded: rest) | 0x80
      count += 1
      rest >>= 7
    }
    start[count] = UInt8(truncatingIfNeeded: rest)
    count += 1
  }

  @inline(__always)
  private mutating func reserve(_ added: Int) {
    if capacity - count < added { grow(by: added) }
  }

  private mutating func grow(by added: Int) {
    capacity = max(2 * capacity, count + added)
    let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
    larger.initialize(from: start, count: count)
    start.deallocate()
    start = larger
  }
}
