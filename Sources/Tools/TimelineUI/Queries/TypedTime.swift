import LogTools

/// A time as typed into the revision field.
enum TypedTime {
  /// Returns Unix milliseconds.
  ///
  /// - Parameter zone: The IANA name of the browser's zone. It applies if `text` names no zone.
  /// - Throws: `PageError` if `text` is not a time, or is later than `now`.
  static func milliseconds(_ text: String, zone: String, now: UInt64) throws -> UInt64 {
    let reference = Int64(clamping: now)
    guard
      let time = TimeExpression.parse("\(text) \(zone)", nowMilliseconds: reference)
        ?? TimeExpression.parse(text, nowMilliseconds: reference)
    else {
      throw PageError(
        400, "\"\(text)\" is neither a revision nor a time, such as \(TimeExpression.examples).")
    }
    guard time <= reference else {
      throw PageError(400, "\"\(text)\" is in the future; add a date, or enter an earlier time.")
    }
    return UInt64(clamping: time)
  }
}
