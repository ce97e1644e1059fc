import Foundation
import UserText

/// Decodes the bytes of a configuration file.
enum ConfigurationEncoding {
  /// Decodes UTF-8, or UTF-16 with a byte order mark, as Windows tools write it.
  ///
  /// - Throws: `ConfigurationError` with the first line that is not valid UTF-8.
  static func decode(_ data: Data, path: String) throws(ConfigurationError) -> String {
    let line: Int
    do { return try UserText.decode(Array(data), name: path) } catch {
      line = (error as? UserText.ReadError)?.line ?? 1
    }
    let lines = data.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
    let firstNonASCII = lines.dropFirst(line - 1).first?.first { $0 >= 0x80 }
    let cause = firstNonASCII == 0xA0 ? " (byte 0xA0, a Latin-1 non-breaking space)" : ""
    throw ConfigurationError(
      path: path,
      problems: [
        .init(
          line: line, key: "", message: "the file is not UTF-8 text\(cause); save it as UTF-8")
      ])
  }
}
