/// Text that stands in a JSON string as it is: ASCII without quotes, backslashes and control characters.
///
/// Looked for in eight bytes at a time, with the test for a byte below another of "Bit Twiddling Hacks"
/// (Anderson). The lowest byte that it marks is the first; of those above it some may be marked wrongly.
enum PlainText {
  private static let ones: UInt64 = 0x0101_0101_0101_0101

  /// Marks the bytes that are zero.
  private static func zeros(_ word: UInt64) -> UInt64 { (word &- ones) & ~word }

  /// Marks the bytes of a value; those that differ from it in the bits of `other` too.
  private static func marks(_ word: UInt64, _ byte: Unicode.Scalar, other: UInt8 = 0) -> UInt64 {
    zeros((word | ones &* UInt64(other)) ^ ones &* UInt64(UInt8(ascii: byte)))
  }

  private static func marks(_ word: UInt64) -> UInt64 {
    word | (word &- ones &* 0x20) & ~word | marks(word, "\"") | marks(word, "\\")
  }

  private static func isPlain(_ byte: UInt8) -> Bool {
    byte >= 0x20 && byte < 0x80 && byte != UInt8(ascii: "\"") && byte != UInt8(ascii: "\\")
  }

  /// Marks the bytes that are zero and no others.
  private static func exactZeros(_ word: UInt64) -> UInt64 {
    let low = ones &* 0x7F
    return ~(((word & low) &+ low) | word | low)
  }

  /// What eight bytes of JSON without escapes mean for the places of its parts.
  ///
  /// - Parameter isInString: whether they begin within a string; is changed to whether they end so.
  /// - Returns: how many objects and lists begin and end; nil where there are escapes.
  static func parts(of word: UInt64, isInString: inout Bool) -> (opened: Int, closed: Int)? {
    guard zeros(word ^ ones &* UInt64(UInt8(ascii: "\\"))) & (ones << 7) == 0 else { return nil }
    let quotes = exactZeros(word ^ ones &* UInt64(UInt8(ascii: "\""))) >> 7
    // Each byte counts the quotes up to it: where they are odd, a string is open that was not before.
    let sums = quotes &* ones
    let outside = ~(sums ^ (isInString ? ones : 0)) & ones
    if (sums >> 56) & 1 == 1 { isInString.toggle() }
    // `[` and `{` differ in the bit 5, as do `]` and `}`.
    let brackets = word | ones &* 0x20
    let opened = exactZeros(brackets ^ ones &* UInt64(UInt8(ascii: "{"))) >> 7 & outside
    let closed = exactZeros(brackets ^ ones &* UInt64(UInt8(ascii: "}"))) >> 7 & outside
    return (Int((opened &* ones) >> 56), Int((closed &* ones) >> 56))
  }

  /// The first byte from `start` on that is not plain; the end if all are.
  static func end(in bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
    end(in: bytes, from: start, marks, isPlain)
  }

  private static func marksWithMarkup(_ word: UInt64) -> UInt64 {
    // `"` and `&` differ in the bit 4, `<` and `>` in the bit 2.
    word | (word &- ones &* 0x20) & ~word | marks(word, "&", other: 4) | marks(word, "\\")
      | marks(word, ">", other: 2)
  }

  private static func isPlainWithoutMarkup(_ byte: UInt8) -> Bool {
    isPlain(byte) && byte != UInt8(ascii: "&") && byte != UInt8(ascii: "<")
      && byte != UInt8(ascii: ">")
  }

  /// The same, where `&`, `<` and `>` are not plain either.
  static func endWithoutMarkup(in bytes: UnsafeBufferPointer<UInt8>, from start: Int) -> Int {
    end(in: bytes, from: start, marksWithMarkup, isPlainWithoutMarkup)
  }

  /// Copies text to where there is room for it, if all of it is plain and without `&`, `<` and `>`.
  ///
  /// - Returns: whether it is; if not, what stands there now has no meaning.
  static func copyWithoutMarkup(
    _ bytes: UnsafeBufferPointer<UInt8>, to place: UnsafeMutablePointer<UInt8>
  ) -> Bool {
    let (source, target) = (UnsafeRawBufferPointer(bytes), UnsafeMutableRawPointer(place))
    let count = source.count
    if count < 4 {
      for position in 0..<count {
        guard isPlainWithoutMarkup(source[position]) else { return false }
        place[position] = source[position]
      }
      return true
    }
    if count < 8 {
      let first = source.loadUnaligned(as: UInt32.self)
      let last = source.loadUnaligned(fromByteOffset: count - 4, as: UInt32.self)
      target.storeBytes(of: first, as: UInt32.self)
      target.storeBytes(of: last, toByteOffset: count - 4, as: UInt32.self)
      return marksWithMarkup(UInt64(first) | UInt64(last) << 32) & (ones << 7) == 0
    }
    var marked: UInt64 = 0
    func copy(at position: Int) {
      let word = source.loadUnaligned(fromByteOffset: position, as: UInt64.self)
      target.storeBytes(of: word, toByteOffset: position, as: UInt64.self)
      marked |= marksWithMarkup(word)
    }
    var position = 0
    while position + 8 <= count {
      copy(at: position)
      position += 8
    }
    // The last word has some of the one before it again.
    if position < count { copy(at: count - 8) }
    return marked & (ones << 7) == 0
  }

  @inline(__always)
  private static func end(
    in bytes: UnsafeBufferPointer<UInt8>, from start: Int, _ marks: (UInt64) -> UInt64,
    _ isPlain: (UInt8) -> Bool
  ) -> Int {
    let raw = UnsafeRawBufferPointer(bytes)
    var position = start
    while position + 8 <= raw.count {
      let word = UInt64(
        littleEndian: raw.loadUnaligned(fromByteOffset: position, as: UInt64.self))
      let marked = marks(word) & (ones << 7)
      if marked != 0 { return position + marked.trailingZeroBitCount / 8 }
      position += 8
    }
    while position < raw.count, isPlain(raw[position]) { position += 1 }
    return position
  }
}
