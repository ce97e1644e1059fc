import Keyspace

/// A point in the history.
public enum LogPosition: Sendable, Hashable {
  case latest
  case revision(Revision)
  /// The last revision written at or before this time, in milliseconds since 1970.
  case time(UInt64)
}

/// A resolved `LogPosition`, with the range of revisions that can be read.
public struct LogMoment: Sendable, Hashable {
  public var revision: Revision
  /// The time of `revision`; nil if its events are no longer retained.
  public var timeMilliseconds: UInt64?
  public var retained: ClosedRange<Revision>
  public var oldestMilliseconds: UInt64?
  public var newestMilliseconds: UInt64?
}
