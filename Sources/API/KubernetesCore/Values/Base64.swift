/// Standard base64 with padding, RFC 4648.
public enum Base64 {
  private static let alphabet = Array(
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)

  public static func encode(_ bytes: some Collection<UInt8>) -> String {
    var output: [UInt8] = []
    output.reserveCapacity((bytes.count + 2) / 3 * 4)
    var buffer: UInt32 = 0
    var pending = 0
    for byte in bytes {
      buffer = buffer << 8 | UInt32(byte)
      pending += 8
      while pending >= 6 {
        pending -= 6
        output.append(alphabet[Int(buffer >> UInt32(pending)) & 63])
      }
      buffer &= (1 << UInt32(pending)) - 1
    }
    if pending > 0 { output.append(alphabet[Int(buffer << UInt32(6 - pending)) & 63]) }
    while output.count % 4 != 0 { output.append(UInt8(ascii: "=")) }
    return String(decoding: output, as: UTF8.self)
  }

  private static func value(_ byte: UInt8) -> UInt32? {
    switch byte {
    case UInt8(ascii: "A")...UInt8(ascii: "Z"): UInt32(byte - UInt8(ascii: "A"))
    case UInt8(ascii: "a")...UInt8(ascii: "z"): UInt32(byte - UInt8(ascii: "a")) + 26
    case UInt8(ascii: "0")...UInt8(ascii: "9"): UInt32(byte - UInt8(ascii: "0")) + 52
    case UInt8(ascii: "+"): 62
    case UInt8(ascii: "/"): 63
    default: nil
    }
  }

  /// Line breaks are skipped; nil for anything else that is not base64.
  public static func decode(_ text: String) -> [UInt8]? {
    var output: [UInt8] = []
    output.reserveCapacity(text.utf8.count / 4 * 3)
    var buffer: UInt32 = 0
    var pending = 0
    var digits = 0
    var padding = 0
    for byte in text.utf8 where byte != 0x0A && byte != 0x0D {
      if byte == UInt8(ascii: "=") {
        padding += 1
        continue
      }
      guard padding == 0, let value = value(byte) else { return nil }
      buffer = buffer << 6 | value
      digits += 1
      pending += 6
      if pending >= 8 {
        pending -= 8
        output.append(UInt8(truncatingIfNeeded: buffer >> UInt32(pending)))
        buffer &= (1 << UInt32(pending)) - 1
      }
    }
    guard padding <= 2, (digits + padding) % 4 == 0, digits % 4 != 1 else { return nil }
    return output
  }

  /// The one text of some bytes, of which `text` is one: without line breaks, and without bits that
  /// belong to no byte.
  package static func canonical(_ text: String, of bytes: [UInt8]) -> String {
    let isWhole = text.utf8.count == (bytes.count + 2) / 3 * 4
    let end = encode(bytes.suffix(bytes.count % 3))
    return isWhole && text.hasSuffix(end) ? text : encode(bytes)
  }

  /// Where decoding fails, as Go counts it.
  package static func firstBadByte(_ text: String) -> Int {
    let bytes = Array(text.utf8)
    var index = 0
    var digits = 0
    func skipBreaks() {
      while index < bytes.count, bytes[index] == 0x0A || bytes[index] == 0x0D { index += 1 }
    }
    while index < bytes.count {
      let byte = bytes[index]
      index += 1
      if byte == 0x0A || byte == 0x0D { continue }
      guard value(byte) == nil else {
        digits = (digits + 1) % 4
        continue
      }
      guard byte == UInt8(ascii: "="), digits > 1 else { return index - 1 }
      skipBreaks()
      if digits == 2 {
        guard index < bytes.count else { return index }
        guard bytes[index] == UInt8(ascii: "=") else { return index - 1 }
        index += 1
        skipBreaks()
      }
      return index
    }
    return index - digits
  }
}
