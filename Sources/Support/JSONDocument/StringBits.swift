/// The two words of a `String`, which decide most comparisons without a call or a retain.
///
/// Equal words are the same inline text or the same storage, so compare only while both strings
/// are alive.
struct StringBits {
  private let low: UInt64
  private let high: UInt64

  @inline(__always)
  init(_ string: String) { (low, high) = unsafeBitCast(string, to: (UInt64, UInt64).self) }

  /// Whether the words hold the text itself: up to 15 ASCII bytes, padded with zeros, and their
  /// count. Two such strings are equal only if their words are.
  @inline(__always)
  var isInlineASCII: Bool {
    #if os(Linux) && (arch(x86_64) || arch(arm64))
      // The discriminator in the frozen layout of the standard library's `_StringObject`.
      high >> 60 == 0xE
    #else
      false
    #endif
  }

  /// Returns whether both strings have the same bytes, or nil if only the bytes can decide.
  @inline(__always)
  func matches(_ other: StringBits) -> Bool? {
    if low == other.low && high == other.high { return true }
    return isInlineASCII && other.isInlineASCII ? false : nil
  }
}
