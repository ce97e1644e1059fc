import Foundation

/// The decoder for text files that users supply, in the encodings that editors and shells write.
public enum UserText {
  /// A file that cannot be read or is not text. The message never quotes the file's content.
  public struct ReadError: Error, Equatable, CustomStringConvertible {
    /// The path or other name of the file.
    public let name: String
    /// The cause, as a phrase without the name.
    public let reason: String
    /// The first line that is not text, counted from 1.
    public var line: Int?

    public var description: String { "cannot read \(name): \(reason)" }
  }

  /// The size limit of a file, which also ends a read from an endless device.
  public static let maximumBytes: Int = 256 << 20

  /// Decodes UTF-8, UTF-16 or UTF-32, with or without a byte order mark.
  ///
  /// Every line break (CRLF or CR) becomes LF. A byte order mark at the start of a line is dropped,
  /// since concatenated files have one for each part.
  ///
  /// - Parameter name: The name of the input in an error message.
  /// - Throws: `ReadError` with the line of the first invalid sequence or NUL character.
  public static func decode(_ bytes: [UInt8], name: String) throws -> String {
    let encoding = Encoding(of: bytes)
    var (utf8, isValid) = encoding.transcode(bytes)
    if let nul = utf8.firstIndex(of: 0) { (utf8, isValid) = (Array(utf8[..<nul]), false) }
    let text = normalizeLines(utf8, dropsInnerMarks: true)
    guard isValid else {
      let line = text.count { $0 == lineFeed } + 1
      throw ReadError(
        name: name,
        reason: "line \(line) is not valid \(encoding.name) text; save the file as UTF-8",
        line: line)
    }
    return String(decoding: text, as: UTF8.self)
  }

  /// Decodes only UTF-8, and UTF-16 with a byte order mark, without guessing. Drops a leading mark,
  /// turns line breaks into LF and keeps every other character.
  ///
  /// Encryption keys are derived from the result, so it must never change for any input.
  ///
  /// - Returns: Nil if the bytes are not such text.
  public static func decodeExactly(_ bytes: [UInt8]) -> String? {
    let (utf8, isValid) = Encoding(markedIn: bytes).transcode(bytes)
    guard isValid else { return nil }
    return String(decoding: normalizeLines(utf8, dropsInnerMarks: false), as: UTF8.self)
  }

  /// Converts text to UTF-8 as `decode` does, and returns other content unchanged. For formats such
  /// as PEM, whose parser skips comments in any encoding and reports its own errors.
  public static func normalized(_ bytes: [UInt8]) -> [UInt8] {
    (try? decode(bytes, name: "")).map { Array($0.utf8) } ?? bytes
  }

  /// Reads a file and applies `normalized`.
  public static func normalizedBytes(at path: String) throws(ReadError) -> [UInt8] {
    normalized(try bytes(at: path))
  }

  /// Reads and decodes a file, which may be a pipe such as `/dev/stdin`.
  ///
  /// - Throws: `ReadError`.
  public static func read(_ path: String) throws -> String {
    try decode(bytes(at: path), name: path)
  }

  /// Reads and decodes a file of at most 1 MiB, such as a token, so that a wrong file fails quickly.
  public static func readSmall(_ path: String) throws -> String {
    try decode(bytes(at: path, maximumBytes: 1 << 20), name: path)
  }

  /// Reads a file of at most `maximumBytes` without decoding it.
  public static func bytes(at path: String) throws(ReadError) -> [UInt8] {
    try bytes(at: path, maximumBytes: maximumBytes)
  }

  private static func bytes(at path: String, maximumBytes: Int) throws(ReadError) -> [UInt8] {
    func failure(_ code: Int32) -> ReadError {
      ReadError(name: path, reason: String(cString: strerror(code)))
    }
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { throw failure(errno) }
    defer { close(descriptor) }
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 1 << 16)
    while bytes.count <= maximumBytes {
      let count = buffer.withUnsafeMutableBytes {
        Foundation.read(descriptor, $0.baseAddress, $0.count)
      }
      if count == 0 { return bytes }
      if count > 0 {
        bytes += buffer[..<count]
      } else if errno != EINTR {
        throw failure(errno)
      }
    }
    throw ReadError(name: path, reason: "the file is larger than \(maximumBytes >> 20) MiB")
  }

  private static let lineFeed: UInt8 = 0x0A
  private static let carriageReturn: UInt8 = 0x0D
  private static let byteOrderMark: [UInt8] = [0xEF, 0xBB, 0xBF]

  private static func normalizeLines(_ utf8: [UInt8], dropsInnerMarks: Bool) -> [UInt8] {
    var text: [UInt8] = []
    text.reserveCapacity(utf8.count)
    var rest = utf8[...]
    while !rest.isEmpty {
      while text.isEmpty || dropsInnerMarks, rest.starts(with: byteOrderMark) {
        rest = rest.dropFirst(byteOrderMark.count)
      }
      let end = rest.firstIndex { $0 == lineFeed || $0 == carriageReturn } ?? rest.endIndex
      text += rest[..<end]
      rest = rest[end...]
      if !rest.isEmpty { text.append(lineFeed) }
      rest = rest.dropFirst(rest.starts(with: [carriageReturn, lineFeed]) ? 2 : 1)
    }
    return text
  }
}
