import JSONDocument
import LogHistory

/// A user with one client program.
struct Writer: Hashable {
  var user: ExactString
  var impersonator: ExactString
  var agent: String
}

extension LoggedEvent {
  var writer: Writer {
    Writer(
      user: ExactString(provenance.user), impersonator: ExactString(provenance.impersonator),
      // A program's field managers may differ in case.
      agent: evidence == nil ? provenance.agent : provenance.agent.lowercased())
  }

  /// In a recording, a deletion or the removal of a field leaves no trace of its author.
  var hasUnknownAuthor: Bool { evidence.map { !$0.isAudited && $0.basis == .unknown } ?? false }

  /// Whether a person is taken to have made the write, other than with a revert.
  var isManual: Bool {
    guard program != "taffrail-revert", evidence?.sighting != .relisted || !hasUnknownAuthor else {
      return false
    }
    return isByCommandLine || hasUnknownAuthor
      || !isByServiceAccount && evidence?.isAudited != false
  }

  /// Whether one of some programs made the write; nil if the author is unknown.
  func isWritten(by programs: String...) -> Bool? {
    hasUnknownAuthor ? nil : programs.contains(program)
  }

  /// The milliseconds between two writes. The servers' clocks may differ.
  func pause(until other: LoggedEvent) -> UInt64 {
    max(timeMilliseconds, other.timeMilliseconds) - min(timeMilliseconds, other.timeMilliseconds)
  }
}
