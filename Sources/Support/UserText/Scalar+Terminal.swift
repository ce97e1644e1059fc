extension Unicode.Scalar {
  /// Whether this is a control character, a line separator or a bidirectional override.
  package var isUnsafeOnTerminal: Bool {
    switch value {
    case 0..<0x20, 0x7F...0x9F, 0x2028...0x202E, 0x2066...0x2069: true
    default: false
    }
  }

  /// The escape `\uXXXX` of JSON and YAML, for a scalar of the Basic Multilingual Plane.
  package var unicodeEscape: String {
    let digits = String(value, radix: 16)
    return "\\u" + repeatElement("0", count: max(0, 4 - digits.count)).joined() + digits
  }
}
