/// The placeholder that a reader returns for a value that exists but cannot be decoded.
///
/// `KeyspaceReader` cannot throw, and omitting the entry would look like a deletion. The
/// placeholder is never stored and is never valid JSON.
public struct UnreadableValue: Error, Sendable, Hashable {
  public enum Cause: UInt8, Sendable {
    /// The value was erased on purpose, like compacted history.
    case erased = 1
    /// This server cannot decode the value now; another server or a later attempt may.
    case unavailable = 2
    case corrupt = 3
  }

  public var cause: Cause
  public var message: String

  public init(_ cause: Cause, _ message: String) {
    self.cause = cause
    self.message = message
  }

  /// Fails unless `value` is a placeholder.
  @inlinable
  public init?(value: [UInt8]) {
    guard value.count > 2, value[0] == 0, let cause = Cause(rawValue: value[1]) else { return nil }
    self.init(cause, String(decoding: value[2...], as: UTF8.self))
  }

  public var value: [UInt8] { [0, cause.rawValue] + message.utf8 }
}
