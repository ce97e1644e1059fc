/// The text of JSON while it is written: bytes that grow at their end.
///
/// An array would make sure at each step that nobody else holds it, which takes longer than most steps.
public struct JSONOutput: ~Copyable {
  /// Room for `capacity` bytes, of which `count` are written; only this value knows of it.
  private var start: UnsafeMutablePointer<UInt8>
  private var capacity: Int
  public private(set) var count = 0

  public init(capacity: Int = 1024) {
    precondition(capacity > 0, "the capacity must be positive")
    start = .allocate(capacity: capacity)
    self.capacity = capacity
  }

  deinit { start.deallocate() }

  /// All that was written.
  public var bytes: [UInt8] { bytes(from: 0) }

  public var text: String {
    String(decoding: UnsafeBufferPointer(start: start, count: count), as: UTF8.self)
  }

  func bytes(from position: Int) -> [UInt8] {
    precondition(position <= count, "offset \(position) is beyond the written output")
    return Array(UnsafeBufferPointer(start: start + position, count: count - position))
  }

  @inline(__always)
  private mutating func makeRoom(for added: Int) {
    if capacity - count < added { grow(for: added) }
  }

  private mutating func grow(for added: Int) {
    capacity = max(2 * capacity, count + added)
    let larger = UnsafeMutablePointer<UInt8>.allocate(capacity: capacity)
    larger.initialize(from: start, count: count)
    start.deallocate()
    start = larger
  }

  @inline(__always)
  public mutating func append(_ byte: UInt8) {
    makeRoom(for: 1)
    start[count] = byte
    count += 1
  }

  private mutating func append(_ bytes: UnsafeBufferPointer<UInt8>) {
    guard let first = bytes.baseAddress else { return }
    makeRoom(for: bytes.count)
    (start + count).initialize(from: first, count: bytes.count)
    count += bytes.count
  }

  public mutating func append(_ bytes: [UInt8]) { bytes.withUnsafeBufferPointer { append($0) } }

  public mutating func append(text: StaticString) {
    text.withUTF8Buffer { append($0) }
  }

  private mutating func append(plain text: consuming String) { text.withUTF8 { append($0) } }

  /// Compact JSON, members in their order, strings as UTF-8.
  public mutating func append(_ value: JSONValue) {
    switch value {
    case .null: append(text: "null")
    case .bool(let value): append(text: value ? "true" : "false")
    case .int(let value): append(plain: String(value))
    case .double(let value): append(plain: JSONValue.text(of: value))
    case .string(let value): append(quoted: value)
    case .array(let values):
      append(UInt8(ascii: "["))
      values.withUnsafeBufferPointer { values in
        for position in values.indices {
          if position > 0 { append(UInt8(ascii: ",")) }
          append(values[position])
        }
      }
      append(UInt8(ascii: "]"))
    case .object(let object):
      if let unread = object.members?.info.pointee.unread {
        return unread.withText { append($0) }
      }
      append(UInt8(ascii: "{"))
      if let members = object.view {
        for position in 0..<members.count {
          append(member: members[position].pointee.key, isFirst: position == 0)
          append(members[position].pointee.value)
        }
      }
      append(UInt8(ascii: "}"))
    }
  }

  /// The name of a member and what stands around it; its value comes next.
  public mutating func append(member name: String, isFirst: Bool) {
    if !isFirst { append(UInt8(ascii: ",")) }
    append(quoted: name)
    append(UInt8(ascii: ":"))
  }

  /// Appends a member name that consists of `prefix`, which must need no escapes, and `name`.
  public mutating func append(member name: String, prefix: StaticString) {
    let first = count
    append(text: prefix)
    append(quoted: name)
    // The opening quote and the prefix trade places.
    (start + first + 1).update(from: start + first, count: prefix.utf8CodeUnitCount)
    start[first] = UInt8(ascii: "\"")
    append(UInt8(ascii: ":"))
  }

  /// Discards the output from an offset on.
  public mutating func truncate(to offset: Int) {
    precondition(offset >= 0 && offset <= count, "offset \(offset) is beyond the written output")
    count = offset
  }

  /// A string. Escapes what Go's encoding/json does, also `&`, `<`, `>` and the line separators: clients
  /// compare what they serialize themselves with what they got, byte by byte.
  public mutating func append(quoted string: String) {
    let isWritten: Void? = string.utf8.withContiguousStorageIfAvailable { append(quoted: $0) }
    if isWritten == nil { append(quoted: String(decoding: Array(string.utf8), as: UTF8.self)) }
  }

  private mutating func append(quoted bytes: UnsafeBufferPointer<UInt8>) {
    makeRoom(for: bytes.count + 2)
    let place = start + count
    place[0] = UInt8(ascii: "\"")
    guard PlainText.copyWithoutMarkup(bytes, to: place + 1) else { return appendEscaping(bytes) }
    place[bytes.count + 1] = UInt8(ascii: "\"")
    count += bytes.count + 2
  }

  private mutating func appendEscaping(_ bytes: UnsafeBufferPointer<UInt8>) {
    append(UInt8(ascii: "\""))
    var written = 0
    var position = PlainText.endWithoutMarkup(in: bytes, from: 0)
    while position < bytes.count {
      let length = Self.escapedLength(bytes, at: position)
      if length > 0 {
        append(UnsafeBufferPointer(rebasing: bytes[written..<position]))
        appendEscaped(bytes, at: position)
        written = position + length
      }
      position = PlainText.endWithoutMarkup(in: bytes, from: position + max(1, length))
    }
    append(UnsafeBufferPointer(rebasing: bytes[written...]))
    append(UInt8(ascii: "\""))
  }

  /// How many bytes an escape stands for; 0 for what is written as it is.
  private static func escapedLength(_ bytes: UnsafeBufferPointer<UInt8>, at position: Int) -> Int {
    guard bytes[position] >= 0x80 else { return 1 }
    // U+2028 and U+2029, which end a line in JavaScript.
    return bytes[position] == 0xE2 && position + 2 < bytes.count && bytes[position + 1] == 0x80
      && bytes[position + 2] & 0xFE == 0xA8 ? 3 : 0
  }

  private mutating func appendEscaped(_ bytes: UnsafeBufferPointer<UInt8>, at position: Int) {
    let byte = bytes[position]
    append(UInt8(ascii: "\\"))
    switch byte {
    case 0x08: append(UInt8(ascii: "b"))
    case 0x09: append(UInt8(ascii: "t"))
    case 0x0A: append(UInt8(ascii: "n"))
    case 0x0C: append(UInt8(ascii: "f"))
    case 0x0D: append(UInt8(ascii: "r"))
    case UInt8(ascii: "\""), UInt8(ascii: "\\"): append(byte)
    case 0xE2: append(text: bytes[position + 2] == 0xA8 ? "u2028" : "u2029")
    default:
      let digits: StaticString = "0123456789abcdef"
      append(text: "u00")
      append(digits.utf8Start[Int(byte >> 4)])
      append(digits.utf8Start[Int(byte & 15)])
    }
  }
}
