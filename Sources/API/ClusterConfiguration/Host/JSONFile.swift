import ChildProcesses
import Foundation

/// Reads and atomically writes small JSON files in the data directory.
public enum JSONFile {
  /// Returns nil if the file does not exist.
  ///
  /// - Throws: `HomeError` if it is unreadable or does not decode as `type`.
  public static func read<Value: Decodable>(_ type: Value.Type, at path: String) throws -> Value? {
    guard let text = try AtomicFile.read(path) else { return nil }
    do {
      return try JSONDecoder().decode(type, from: Data(text.utf8))
    } catch {
      throw HomeError(path: path, message: "\(cause(of: error)); correct or restore the file")
    }
  }

  /// Writes `value` with mode 0600.
  public static func write(_ value: some Encodable, to path: String) throws {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
    let text = String(decoding: try encoder.encode(value), as: UTF8.self)
    try AtomicFile.write(text + "\n", to: path, mode: 0o600)
  }

  private static func cause(of error: any Error) -> String {
    switch error as? DecodingError {
    case .keyNotFound(let key, _): "lacks the key \(key.stringValue)"
    case .typeMismatch(_, let context), .valueNotFound(_, let context):
      "has a value of the wrong type at "
        + context.codingPath.map(\.stringValue).joined(separator: ".").debugDescription
    default: "is not valid JSON"
    }
  }
}
