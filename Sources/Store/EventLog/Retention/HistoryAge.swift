import Keyspace

/// The age of revisions in a server's running time. Pure.
///
/// Retention uses this instead of the wall clock and the events' timestamps, either of which can be
/// wrong. Running time never exceeds real time, so an age is never overestimated.
package struct HistoryAge: Sendable, Equatable {
  /// `revision` existed at this running time.
  private struct Mark: Equatable {
    var revision: Revision
    var milliseconds: UInt64
  }

  /// The age of the history that size limits spare.
  package static let sparedMilliseconds: UInt64 = 600_000
  /// Marks of this age are all kept, because the size limits spare recent history.
  private static let recentMilliseconds: UInt64 = 2 * sparedMilliseconds
  /// Older marks are thinned to this number per retention period.
  private static let marksPerPeriod: UInt64 = 1_024
  private static let leastSpacingMilliseconds: UInt64 = 1_000
  private static let version: UInt64 = 1

  private let clusterID: UInt64
  private var now: UInt64 = 0
  /// Ascending in both fields.
  private var marks: [Mark] = []

  package init(clusterID: UInt64) { self.clusterID = clusterID }

  /// Advances the running time, and notes the newest revision.
  ///
  /// - Parameter retention: The greatest age in milliseconds that callers ask for.
  package mutating func advance(by milliseconds: UInt64, to revision: Revision, retention: UInt64) {
    now += milliseconds
    // A store that went back writes these revisions again.
    marks.removeAll { $0.revision > revision }
    if let last = marks.last,
      last.revision == revision || now - last.milliseconds < Self.leastSpacingMilliseconds
    {
      return
    }
    var kept: [Mark] = []
    for mark in marks {
      let age = now - mark.milliseconds
      if age >= max(retention, Self.recentMilliseconds) {
        kept = []
      } else if age >= Self.recentMilliseconds, let last = kept.last,
        mark.milliseconds - last.milliseconds < retention / Self.marksPerPeriod
      {
        continue
      }
      kept.append(mark)
    }
    marks = kept + [Mark(revision: revision, milliseconds: now)]
  }

  /// Returns the newest revision that is known to be at least this old.
  package func revision(olderThan milliseconds: UInt64) -> Revision? {
    marks.last { now - $0.milliseconds >= milliseconds }?.revision
  }

  // MARK: Encoding

  /// Decimal numbers: the version, the cluster ID, the running time, each mark, and a checksum.
  package var text: String {
    let numbers =
      [Self.version, clusterID, now] + marks.flatMap { [$0.revision, $0.milliseconds] }
    return (numbers + [Self.checksum(numbers)]).map(String.init).joined(separator: " ") + "\n"
  }

  /// Returns nil for corrupt text, and for that of another cluster.
  package init?(text: String, clusterID: UInt64) {
    var numbers = text.split(whereSeparator: \.isWhitespace).compactMap { UInt64($0) }
    guard let checksum = numbers.popLast(), checksum == Self.checksum(numbers),
      numbers.starts(with: [Self.version, clusterID]), numbers.count % 2 == 1
    else { return nil }
    self.clusterID = clusterID
    now = numbers[2]
    marks = stride(from: 3, to: numbers.count, by: 2).map {
      Mark(revision: numbers[$0], milliseconds: numbers[$0 + 1])
    }
    guard now < 1 << 62, marks.allSatisfy({ [now] in $0.milliseconds <= now }) else { return nil }
  }

  private static func checksum(_ numbers: [UInt64]) -> UInt64 {
    numbers.map(\.littleEndian).withUnsafeBytes { UInt64(CRC32C.checksum($0)) }
  }
}
