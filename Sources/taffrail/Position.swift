import ArgumentParser
import Foundation
import Keyspace
import LogTools

/// A revision or a time on the command line.
enum Position {
  static func parse(_ text: String) throws -> LogPosition {
    if let revision = Revision(text) { return .revision(revision) }
    guard let time = milliseconds(text) else {
      throw ValidationError(
        "\"\(text)\" is neither a revision nor a time; write e.g. 214, \(TimeExpression.examples)")
    }
    return .time(time)
  }

  static func validate(_ text: String) throws { _ = try parse(text) }

  /// Finds the revision. For a time, reports on standard error how it was read.
  static func resolve(_ text: String, in source: any LogSource) async throws -> LogMoment {
    let position = try parse(text)
    let moment = try await source.moment(position)
    if case .time(let time) = position {
      LogOutput.note("At \(TimeExpression.text(time)) the revision was \(moment.revision).")
    }
    return moment
  }

  /// Parses the value of a time option into milliseconds since 1970.
  static func time(_ text: String, option: String) throws -> UInt64 {
    guard let time = milliseconds(text) else {
      throw ValidationError(
        "\(option) \"\(text)\" is not a time; write e.g. \(TimeExpression.examples)")
    }
    return time
  }

  private static func milliseconds(_ text: String) -> UInt64? {
    TimeExpression.parse(text, nowMilliseconds: Int64(Date().timeIntervalSince1970 * 1000))
      .map { UInt64(clamping: $0) }
  }
}
