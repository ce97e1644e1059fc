/// Decodes small files that people save with any editor.
public enum SavedText {
  /// Decodes UTF-8, or UTF-16 with a byte order mark. Drops the mark and turns CRLF and CR into
  /// LF.
  ///
  /// - Returns: `nil` if the bytes are not such text.
  public static func decode(_ bytes: [UInt8]) -> String? {
    let isLittleEndian = bytes.starts(with: [0xFF, 0xFE])
    let text: String?
    if isLittleEndian || bytes.starts(with: [0xFE, 0xFF]) {
      guard bytes.count.isMultiple(of: 2) else { return nil }
      let units = stride(from: 0, to: bytes.count, by: 2).map { index in
        let unit = UInt16(bytes[index]) << 8 | UInt16(bytes[index + 1])
        return isLittleEndian ? unit.byteSwapped : unit
      }
      text = String(validating: units, as: UTF16.self)
    } else {
      text = String(validating: bytes, as: UTF8.self)
    }
    return text.map { text in
      String(text.unicodeScalars.drop { $0 == "\u{FEFF}" })
        .reduce(into: "") { $0.append($1 == "\r\n" || $1 == "\r" ? "\n" : $1) }
    }
  }
}
