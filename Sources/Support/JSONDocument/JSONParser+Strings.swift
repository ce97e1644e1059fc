extension JSONParser {
  mutating func parseString() throws(JSONError) -> String {
    position += 1
    let start = position
    var isASCII = true
    while true {
      position = PlainText.end(in: bytes, from: position)
      guard position < bytes.count else { throw failure(Self.unexpectedEnd) }
      switch bytes[position] {
      case UInt8(ascii: "\""):
        let slice = UnsafeBufferPointer(rebasing: bytes[start..<position])
        position += 1
        return Self.string(of: slice, isASCII: isASCII)
      case UInt8(ascii: "\\"): return try parseEscapedString(from: start, isASCII: isASCII)
      case 0x80...:
        isASCII = false
        position += 1
      default: throw failure(unexpected("in string literal"))
      }
    }
  }

  private static func string(of bytes: UnsafeBufferPointer<UInt8>, isASCII: Bool) -> String {
    guard isASCII else { return String(validating: bytes, as: UTF8.self) ?? repaired(bytes) }
    // Which is made much quicker than what may have to be repaired.
    return String(unsafeUninitializedCapacity: bytes.count) { buffer in
      buffer.initialize(fromContentsOf: bytes)
    }
  }

  /// As Go reads what is no UTF-8: a replacement character for each byte that fits nowhere.
  static func repaired(_ bytes: UnsafeBufferPointer<UInt8>) -> String {
    var text = ""
    var position = 0
    while position < bytes.count {
      let rest = UnsafeBufferPointer(rebasing: bytes[position...])
      let length =
        (1...min(4, rest.count)).first { length in
          String(validating: rest.prefix(length), as: UTF8.self) != nil
        }
      if let length {
        text += String(decoding: rest.prefix(length), as: UTF8.self)
      } else {
        text += "\u{FFFD}"
      }
      position += length ?? 1
    }
    return text
  }

  /// - Parameters:
  ///   - start: of the string, of which everything up to the present position is plain.
  ///   - isASCII: whether that is.
  private mutating func parseEscapedString(from start: Int, isASCII: Bool) throws(JSONError)
    -> String
  {
    var isASCII = isASCII
    text.removeAll()
    text.append(UnsafeBufferPointer(rebasing: bytes[start..<position]))
    while position < bytes.count {
      let byte = bytes[position]
      position += 1
      switch byte {
      case UInt8(ascii: "\""):
        guard text.count > 0 else { return "" }
        return Self.string(
          of: UnsafeBufferPointer(start: text[0], count: text.count), isASCII: isASCII)
      case UInt8(ascii: "\\"):
        guard position < bytes.count else { throw failure(Self.unexpectedEnd) }
        let escape = bytes[position]
        position += 1
        switch escape {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): text.append(escape)
        case UInt8(ascii: "b"): text.append(0x08)
        case UInt8(ascii: "f"): text.append(0x0C)
        case UInt8(ascii: "n"): text.append(0x0A)
        case UInt8(ascii: "r"): text.append(0x0D)
        case UInt8(ascii: "t"): text.append(0x09)
        case UInt8(ascii: "u"):
          let scalar = try parseUnicodeEscape()
          if !scalar.isASCII { isASCII = false }
          for unit in UTF8.encode(scalar) ?? UTF8.encodedReplacementCharacter { text.append(unit) }
        default:
          position -= 1
          throw failure(unexpected("in string escape code"))
        }
      case 0..<0x20:
        position -= 1
        throw failure(unexpected("in string literal"))
      default:
        if byte >= 0x80 { isASCII = false }
        let end = PlainText.end(in: bytes, from: position)
        text.append(UnsafeBufferPointer(rebasing: bytes[(position - 1)..<end]))
        position = end
      }
    }
    throw failure(Self.unexpectedEnd)
  }

  mutating func parseHex4() throws(JSONError) -> UInt32 {
    guard position + 4 <= bytes.count else { throw failure(Self.unexpectedEnd) }
    var value: UInt32 = 0
    for _ in 0..<4 {
      let byte = bytes[position]
      let digit: UInt8
      switch byte {
      case UInt8(ascii: "0")...UInt8(ascii: "9"): digit = byte - UInt8(ascii: "0")
      case UInt8(ascii: "a")...UInt8(ascii: "f"): digit = byte - UInt8(ascii: "a") + 10
      case UInt8(ascii: "A")...UInt8(ascii: "F"): digit = byte - UInt8(ascii: "A") + 10
      default: throw failure(unexpected("in \\u hexadecimal character escape"))
      }
      value = value << 4 | UInt32(digit)
      position += 1
    }
    return value
  }

  /// Lone surrogates become U+FFFD, as in Go's encoding/json.
  mutating func parseUnicodeEscape() throws(JSONError) -> UnicodeScalar {
    let replacement: UnicodeScalar = "\u{FFFD}"
    let first = try parseHex4()
    if (0xD800..<0xDC00).contains(first) {
      guard position + 1 < bytes.count, bytes[position] == UInt8(ascii: "\\"),
        bytes[position + 1] == UInt8(ascii: "u")
      else { return replacement }
      let rewind = position
      position += 2
      let second = try parseHex4()
      guard (0xDC00..<0xE000).contains(second) else {
        position = rewind
        return replacement
      }
      return UnicodeScalar(0x10000 + (first - 0xD800) << 10 + (second - 0xDC00)) ?? replacement
    }
    return UnicodeScalar(first) ?? replacement
  }
}
