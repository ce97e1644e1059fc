/// Why bytes are not JSON, and where.
public struct JSONError: Error, Sendable, Equatable, CustomStringConvertible {
  public var message: String
  /// Bytes from the start of the document.
  public var offset: Int

  public var description: String { "\(message) (at byte \(offset))" }
}

/// A strict RFC 8259 parser over bytes. Depth is bounded, so hostile input cannot exhaust the
/// stack.
struct JSONParser: ~Copyable {
  let bytes: UnsafeBufferPointer<UInt8>
  var position = 0
  var depth = 0
  /// Whether some object has a member twice.
  var hasDuplicates = false
  /// Whether two objects that stand under one name become one, as Go fills one struct with both.
  var mergesDuplicates = false
  /// Paths of members that an object has twice, e.g. `spec.replicas`, each once; filled only where
  /// there is a `path`.
  var duplicates: [String] = []
  var path: [String]?
  /// Paths of members whose order is asked for, and these as often as the document has them.
  var sought: Set<String> = []
  var occurrences: [String] = []
  var cache: SubtreeCache?
  /// What `bytes` begin, where this module wrote it: large parts of that may be left unread.
  var written: [UInt8]?
  /// Whether any object may be left unread, and not only what the cache looks for.
  var leavesAnyUnread = false
  /// Whether a part of the document is shared with others.
  var isSharing = false

  /// Of objects and lists that are not complete yet.
  var members = Gathered<JSONMember>()
  var elements = Gathered<JSONValue>()
  /// The string that is being read, where it has escapes.
  var text = Gathered<UInt8>()

  /// How many bytes of paths may still be put together: very many members may lie below a very long
  /// key.
  var pathBytesLeft = 64 << 20

  /// As many as upstream tells of.
  static let maximumDuplicates = 100
  /// The bound that Go's encoding/json uses.
  static let maximumDepth = 10_000
  /// Ours is lower: every level costs a stack frame, and threads of the pool have 512 KiB.
  static let allowedDepth = 512

  mutating func parseDocument() throws(JSONError) -> JSONValue {
    skipWhitespace()
    let value = try parseValue()
    skipWhitespace()
    guard position == bytes.count else { throw failure(unexpected("after top-level value")) }
    return value
  }

  func failure(_ message: String) -> JSONError { JSONError(message: message, offset: position) }

  mutating func skipWhitespace() {
    while position < bytes.count {
      switch bytes[position] {
      case 0x20, 0x0A, 0x0D, 0x09: position += 1
      default: return
      }
    }
  }

  mutating func parseValue() throws(JSONError) -> JSONValue {
    guard position < bytes.count else { throw failure(Self.unexpectedEnd) }
    switch bytes[position] {
    case UInt8(ascii: "{"):
      if leavesAnyUnread, let object = leaveObject() { return object }
      return try parseObject()
    case UInt8(ascii: "["): return try parseArray()
    case UInt8(ascii: "\""): return .string(try parseString())
    case UInt8(ascii: "t"): return try parseLiteral("true", .bool(true))
    case UInt8(ascii: "f"): return try parseLiteral("false", .bool(false))
    case UInt8(ascii: "n"): return try parseLiteral("null", .null)
    case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return try parseNumber()
    default: throw failure(unexpected("looking for beginning of value"))
    }
  }

  static let unexpectedEnd = "unexpected end of JSON input"

  /// What is wrong here, in the words of Go's decoder, which clients know.
  func unexpected(_ place: String) -> String {
    guard position < bytes.count else { return Self.unexpectedEnd }
    return "invalid character \(Self.quoted(bytes[position])) \(place)"
  }

  static func quoted(_ byte: UInt8) -> String {
    switch byte {
    case UInt8(ascii: "'"): "'\\''"
    case UInt8(ascii: "\\"): "'\\\\'"
    case 0x09: "'\\t'"
    case 0x0A: "'\\n'"
    case 0x0D: "'\\r'"
    case 0..<0x20, 0x7F..<0xA0: "'\\x\(byte < 16 ? "0" : "")\(String(byte, radix: 16))'"
    default: "'\(Character(UnicodeScalar(byte)))'"
    }
  }

  mutating func parseLiteral(_ text: StaticString, _ value: JSONValue) throws(JSONError)
    -> JSONValue
  {
    let count = text.utf8CodeUnitCount
    for offset in 0..<count {
      guard position + offset < bytes.count else { throw failure(Self.unexpectedEnd) }
      let expected = text.utf8Start[offset]
      guard bytes[position + offset] == expected else {
        position += offset
        throw failure(
          unexpected("in literal \(text) (expecting \(Self.quoted(expected)))"))
      }
    }
    position += count
    return value
  }

  /// A whole number of few digits, as most are.
  private mutating func parseShortInteger() -> JSONValue? {
    let isNegative = bytes[position] == UInt8(ascii: "-")
    let start = isNegative ? position + 1 : position
    var end = start
    var number: Int64 = 0
    while end < bytes.count, bytes[end] &- UInt8(ascii: "0") < 10 {
      guard end - start < Self.shortDigits else { return nil }
      number = number * 10 + Int64(bytes[end] - UInt8(ascii: "0"))
      end += 1
    }
    // What has a fraction, an exponent, zeros in front or no digit is looked at closer.
    guard end > start, end == start + 1 || bytes[start] != UInt8(ascii: "0") else { return nil }
    if end < bytes.count, bytes[end] == UInt8(ascii: ".") || bytes[end] | 0x20 == UInt8(ascii: "e")
    {
      return nil
    }
    position = end
    return .int(isNegative ? -number : number)
  }

  /// Any number of so many digits fits 64 bits.
  private static let shortDigits = 18

  private func isDigit(_ at: Int) -> Bool {
    at < bytes.count && (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(bytes[at])
  }

  mutating func parseNumber() throws(JSONError) -> JSONValue {
    if let integer = parseShortInteger() { return integer }
    let start = position
    var isInteger = true
    if bytes[position] == UInt8(ascii: "-") { position += 1 }
    guard isDigit(position) else { throw failure(unexpected("in numeric literal")) }
    if bytes[position] == UInt8(ascii: "0") {
      position += 1
      if isDigit(position) { throw failure(unexpected("after a leading 0 of a number")) }
    } else {
      while isDigit(position) { position += 1 }
    }
    if position < bytes.count, bytes[position] == UInt8(ascii: ".") {
      isInteger = false
      position += 1
      guard isDigit(position) else { throw failure(unexpected("in numeric literal")) }
      while isDigit(position) { position += 1 }
    }
    if position < bytes.count, bytes[position] | 0x20 == UInt8(ascii: "e") {
      isInteger = false
      position += 1
      if position < bytes.count,
        bytes[position] == UInt8(ascii: "+") || bytes[position] == UInt8(ascii: "-")
      {
        position += 1
      }
      guard isDigit(position) else { throw failure(unexpected("in numeric literal")) }
      while isDigit(position) { position += 1 }
    }
    let text = String(
      decoding: UnsafeBufferPointer(rebasing: bytes[start..<position]), as: UTF8.self)
    if isInteger, let value = Int64(text) { return .int(value) }
    guard let value = Double(text), value.isFinite else { throw failure("number out of range") }
    return .double(value)
  }
}
