import Foundation

/// Decodes the bytes of a configuration file.
enum ConfigurationEncoding {
  /// Decodes UTF-8, or UTF-16 with a byte order mark, as Windows tools write it.
  ///
  /// - Throws: `ConfigurationError` with the first line that is not valid UTF-8.
  static func decode(_ data: Data, path: String) throws(ConfigurationError) -> String {
    let isUTF16 = data.starts(with: [0xFF, 0xFE]) || data.starts(with: [0xFE, 0xFF])
    if let text = String(data: data, encoding: isUTF16 ? .utf16 : .utf8) { return text }
    let lines = data.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    let index = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil } ?? 0
    let cause =
      lines[index].first { $0 >= 0x80 } == 0xA0 ? " (byte 0xA0, a Latin-1 non-breaking space)" : ""
    throw ConfigurationError(
      path: path,
      problems: [
        .init(
          line: index + 1, key: "", message: "the file is not UTF-8 text\(cause); save it as UTF-8")
      ])
  }
}
