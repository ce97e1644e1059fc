extension JSONScan {
  /// Returns the offset after the value at `start`; nil if it is truncated.
  package static func end(ofValueAt start: Int, in bytes: UnsafeBufferPointer<UInt8>) -> Int? {
    var cursor = Cursor(bytes: bytes, position: start)
    return cursor.skipValue() ? cursor.position : nil
  }

  /// Returns the content of the string at `start`; nil unless it is ASCII without escapes.
  package static func plainString(at start: Int, in bytes: UnsafeBufferPointer<UInt8>)
    -> Range<Int>?
  {
    guard start < bytes.count, bytes[start] == UInt8(ascii: "\"") else { return nil }
    let end = PlainText.end(in: bytes, from: start + 1)
    return end < bytes.count && bytes[end] == UInt8(ascii: "\"") ? (start + 1)..<end : nil
  }
}
