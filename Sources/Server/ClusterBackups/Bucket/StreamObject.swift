import Foundation
import Keyspace
import KubernetesCore

/// An object of a stream. Its name holds all that planning needs, so the bucket has no index that
/// two writers could disagree about.
public struct StreamObject: Sendable, Hashable {
  static let fullDirectory: String = "full/"
  static let eventsDirectory: String = "events/"
  /// Beyond any real revision or time, and small enough for the store's arithmetic.
  private static let numberLimit: UInt64 = 1 << 46

  /// A batch has all events after this revision. `nil` for a full backup.
  public var since: Revision?
  /// The newest revision in the object.
  public var revision: Revision
  /// The creation time of a full backup, or the time of a batch's last event, since 1970.
  public var timeMilliseconds: UInt64
  /// The stored size in bytes; 0 before the upload.
  var size: Int = 0

  public init(since: Revision? = nil, revision: Revision, timeMilliseconds: UInt64) {
    self.since = since
    self.revision = revision
    self.timeMilliseconds = timeMilliseconds
  }

  /// Returns nil for any name that `name` does not produce.
  init?(name: String, size: Int) {
    let fields = name.split(separator: "/").last?.split(separator: "-") ?? []
    let isFull = name.hasPrefix(Self.fullDirectory)
    let numbers = fields.dropFirst(isFull ? 0 : 1).compactMap { UInt64($0) }
    guard numbers.count == (isFull ? 2 : 3), numbers.allSatisfy({ $0 < Self.numberLimit }),
      isFull || numbers[0] < numbers[1]
    else { return nil }
    since = isFull ? nil : numbers[0]
    revision = numbers[numbers.count - 2]
    timeMilliseconds = numbers[numbers.count - 1]
    self.size = size
    guard self.name == name else { return nil }
  }

  /// The key within the stream.
  var name: String {
    guard let since else { return "\(Self.fullDirectory)\(revision)-\(timeMilliseconds)" }
    return "\(Self.eventsKey(revision))-\(since)-\(revision)-\(timeMilliseconds)"
  }

  /// The time in RFC 3339.
  public var time: String { Timestamp(milliseconds: Int64(clamping: timeMilliseconds)).rfc3339() }

  /// The start of the names of batches that end at `revision`. Newer batches sort first, so that a
  /// new leader finds the newest with one request.
  static func eventsKey(_ revision: Revision) -> String {
    eventsDirectory + String(format: "%016lx", ~revision)
  }
}
