extension [UInt8] {
  /// Whether these bytes contain `part` as a contiguous subsequence.
  func contains(_ part: [UInt8]) -> Bool {
    guard let first = part.first, count >= part.count else { return part.isEmpty }
    var start = startIndex
    while let position = self[start...].firstIndex(of: first) {
      guard position + part.count <= count else { return false }
      if self[position..<position + part.count].elementsEqual(part) { return true }
      start = position + 1
    }
    return false
  }
}
