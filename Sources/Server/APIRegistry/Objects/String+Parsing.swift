extension String {
  /// The string without leading and trailing spaces and tabs.
  package var trimmed: String { Substring(self).trimmed }

  /// Whether Go's `strconv.ParseBool` returns true for the string.
  package var isTrueToGo: Bool { ["1", "t", "T", "true", "TRUE", "True"].contains(self) }
}

extension Substring {
  /// The text without leading and trailing spaces and tabs.
  package var trimmed: String {
    func isBlank(_ byte: UInt8) -> Bool { byte == UInt8(ascii: " ") || byte == UInt8(ascii: "\t") }
    guard let first = utf8.firstIndex(where: { !isBlank($0) }),
      let last = utf8.lastIndex(where: { !isBlank($0) })
    else { return "" }
    return String(self[first...last])
  }
}
