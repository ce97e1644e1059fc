import Foundation
import Keyspace

/// Feeds a `HistoryAge` from the monotonic clock, and keeps it in a file across restarts.
///
/// The file is a cache: without it, the retained history starts to age again.
package struct RetentionClock: Sendable {
  private static let fileName: String = "history-age"
  private static let saveInterval: Duration = .seconds(60)
  /// Limits the time that one step counts, in case the monotonic clock jumps too.
  private static let maximumStep: Duration = .seconds(60)

  package private(set) var age: HistoryAge
  private let path: String?
  private let retention: UInt64
  private var counted: SuspendingClock.Instant = .now
  private var saved: SuspendingClock.Instant = .now

  /// - Parameters:
  ///   - directory: Holds the file; nil keeps the ages in memory.
  ///   - retention: The retention period in milliseconds.
  package init(directory: String?, clusterID: UInt64, retention: UInt64) {
    path = directory.map { "\($0)/\(Self.fileName)" }
    self.retention = retention
    let text = path.flatMap { try? String(contentsOfFile: $0, encoding: .utf8) }
    age = HistoryAge(text: text ?? "", clusterID: clusterID) ?? HistoryAge(clusterID: clusterID)
  }

  /// Counts the time since the last call. Call it at least once a minute.
  package mutating func advance(to revision: Revision) {
    let now = SuspendingClock.now
    let step = UInt64(min(now - counted, Self.maximumStep) / .milliseconds(1))
    counted = now - counted < Self.maximumStep ? counted + .milliseconds(step) : now
    age.advance(by: step, to: revision, retention: retention)
    guard let path, now - saved >= Self.saveInterval else { return }
    saved = now
    // Neither a failed write nor an unsynced one makes history look older.
    guard (try? age.text.write(toFile: path + ".new", atomically: false, encoding: .utf8)) != nil
    else { return }
    rename(path + ".new", path)
  }
}
