/// The limits that keep an error response small, whatever the request.
package enum ErrorLimits {
  /// Validation stops collecting errors at this number.
  package static let collectedErrors: Int = 1_000
  /// The causes in a `Status`.
  package static let causes: Int = 100
  /// The bytes of a field's path, and of a value or detail that an error quotes.
  static let fieldBytes: Int = 1_024
  static let valueBytes: Int = 8 << 10
  /// The bytes of a `Status`'s message, and of all its causes.
  static let messageBytes: Int = 64 << 10

  /// Returns the start and the end of a text that has more than `limit` bytes.
  static func shortened(_ text: String, to limit: Int) -> String {
    let bytes = text.utf8
    guard bytes.count > limit else { return text }
    return String(decoding: bytes.prefix(limit / 2), as: UTF8.self)
      + "...(\(bytes.count - limit) bytes omitted)..."
      + String(decoding: bytes.suffix(limit / 2), as: UTF8.self)
  }

  /// Returns the leading causes that fit the limits, each shortened.
  static func shortened(_ all: some Sequence<APIStatus.Cause>) -> [APIStatus.Cause] {
    var (kept, bytes): ([APIStatus.Cause], Int) = ([], 0)
    for var cause in all {
      cause.field = shortened(cause.field, to: fieldBytes)
      cause.message = shortened(cause.message, to: 3 * valueBytes)
      kept.append(cause)
      bytes += cause.field.utf8.count + cause.message.utf8.count
      if kept.count == causes || bytes >= messageBytes { break }
    }
    return kept
  }
}
