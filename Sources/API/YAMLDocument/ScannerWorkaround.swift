/// Lets libyaml scan two forms that only go-yaml accepts: `\'` in double quotes, and a plain
/// scalar that ends with a colon in a flow collection, as in `[fd00::]`. Pure.
///
/// The backslash or colon is replaced by a private-use character throughout the text, which keeps
/// lines and columns, and is restored in each scalar.
enum ScannerWorkaround {
  /// libyaml's errors for the two forms.
  static let errors: Set<String> = ["found unknown escape character", "found unexpected ':'"]

  private static let backslash: Unicode.Scalar = "\u{10FFFC}"
  private static let colon: Unicode.Scalar = "\u{10FFFD}"

  /// Returns the text with placeholders; nil if it could already hold or spell one.
  static func masking(_ bytes: [UInt8]) -> [UInt8]? {
    let reserved: [[UInt8]] = [
      Array(String(backslash).utf8), Array(String(colon).utf8), Array("u0010fff".utf8),
    ]
    let lowercase = bytes.map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 }
    guard !reserved.contains(where: { lowercase.firstRange(of: $0) != nil }) else { return nil }
    var masked: [UInt8] = []
    var isEscaped = false
    for (index, byte) in bytes.enumerated() {
      let next = index + 1 < bytes.count ? bytes[index + 1] : 0
      let beginsEscape = byte == UInt8(ascii: "\\") && !isEscaped
      if beginsEscape, next == UInt8(ascii: "'") {
        masked += reserved[0]
      } else if byte == UInt8(ascii: ":"), ",]}".utf8.contains(next), index > 0,
        // After these, the colon may begin a token and so separate a key from its value.
        !" \t\r\n\"'[]{},".utf8.contains(bytes[index - 1])
      {
        masked += reserved[1]
      } else {
        masked.append(byte)
      }
      isEscaped = beginsEscape
    }
    return masked
  }

  static func restoring(_ text: String, isDoubleQuoted: Bool) -> String {
    var scalars = String.UnicodeScalarView()
    for scalar in text.unicodeScalars where scalar != backslash || !isDoubleQuoted {
      scalars.append(scalar == backslash ? "\\" : scalar == colon ? ":" : scalar)
    }
    return String(scalars)
  }
}
