/// Which bytes may stand in a field of a head, RFC 9110, section 5, and RFC 9113, section 8.2.1.
package enum HTTPFieldRules {
  /// The bytes of a token (RFC 9110, section 5.6.2) but for large letters, as two sets of 64.
  private static let tokens: (low: UInt64, high: UInt64) = {
    var sets: (low: UInt64, high: UInt64) = (0, 0)
    for byte in "!#$%&'*+-.^_`|~0123456789abcdefghijklmnopqrstuvwxyz".utf8 {
      if byte < 64 { sets.low |= 1 << UInt64(byte) } else { sets.high |= 1 << UInt64(byte - 64) }
    }
    return sets
  }()

  package static func isLowerCaseName(_ name: String) -> Bool {
    let tokens = tokens
    return !name.isEmpty
      && name.utf8.allSatisfy { byte in
        let set = byte < 64 ? tokens.low : byte < 128 ? tokens.high : 0
        return set >> UInt64(byte & 63) & 1 == 1
      }
  }

  /// No control characters, but for tabs: what a backend is told in lines of text must not hold lines
  /// of its own.
  package static func isValue(_ value: String) -> Bool {
    value.utf8.allSatisfy { $0 >= 0x20 && $0 != 0x7f || $0 == UInt8(ascii: "\t") }
  }

  /// Digits alone: others read signs and blanks in other ways.
  package static func isNumber(_ value: String) -> Bool {
    !value.isEmpty && value.utf8.allSatisfy { (0x30...0x39).contains($0) }
  }

  /// Of a method, a path, a scheme or an authority: one word.
  package static func isWord(_ value: String) -> Bool {
    !value.isEmpty && value.utf8.allSatisfy { $0 > 0x20 && $0 != 0x7f }
  }
}
