import Glibc

/// A string that equals only one with the same UTF-8 bytes, as a string of Go does.
///
/// `String` compares by Unicode canonical equivalence: the Kelvin sign equals `K`, and `é` equals
/// `e` with a combining accent. Use this type as the key, and `isExactly` as the comparison,
/// wherever text decides identity or access.
public struct ExactString: Sendable, Hashable, ExpressibleByStringLiteral {
  public let string: String

  public init(_ string: String) { self.string = string }
  public init(stringLiteral value: String) { string = value }

  public static func == (left: ExactString, right: ExactString) -> Bool {
    left.string.isExactly(right.string)
  }

  public func hash(into hasher: inout Hasher) {
    var string = string
    string.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    // No byte of UTF-8, so adjacent strings cannot run together.
    hasher.combine(UInt8.max)
  }
}

extension String {
  /// Whether both strings have the same UTF-8 bytes.
  public func isExactly(_ other: String) -> Bool {
    if let isSame = StringBits(self).matches(StringBits(other)) { return isSame }
    return hasSameBytes(as: other)
  }

  @inline(never)
  func hasSameBytes(as other: String) -> Bool {
    guard utf8.count == other.utf8.count else { return false }
    var (left, right) = (self, other)
    return left.withUTF8 { left in
      right.withUTF8 { right in
        guard let first = left.baseAddress, let second = right.baseAddress else { return true }
        return first == second || memcmp(first, second, left.count) == 0
      }
    }
  }

  /// Whether the UTF-8 bytes begin with those of `prefix`.
  public func hasExactPrefix(_ prefix: String) -> Bool { utf8.starts(with: prefix.utf8) }

  /// Whether the UTF-8 bytes of `part` occur in this string.
  public func hasExactSubstring(_ part: String) -> Bool {
    var (text, part) = (self, part)
    return text.withUTF8 { text in
      part.withUTF8 { part in
        guard let first = part.first else { return true }
        guard let start = text.baseAddress, let wanted = part.baseAddress, part.count <= text.count
        else { return false }
        return (0...text.count - part.count).contains {
          start[$0] == first && memcmp(start + $0, wanted, part.count) == 0
        }
      }
    }
  }
}

extension Sequence<String> {
  /// Whether an element has the same UTF-8 bytes as `string`.
  @inlinable public func containsExactly(_ string: String) -> Bool {
    contains { $0.isExactly(string) }
  }
}
