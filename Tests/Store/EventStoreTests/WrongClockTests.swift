import EventLog
import Foundation
import Keyspace
import TestSupport
import Testing

@testable import EventStore

/// Retention and the search for a time, with timestamps from a wrong clock.
struct WrongClockTests {
  private static let minute: UInt64 = 60_000
  private static let day: UInt64 = 86_400_000

  @Test func agesAreNeverOverestimatedAndMarksAreBounded() throws {
    let week = 7 * Self.day
    var age = HistoryAge(clusterID: 7)
    // One revision every half hour.
    for revision: Revision in 1...700 {
      age.advance(by: 30 * Self.minute, to: revision, retention: week)
      #expect(age.revision(olderThan: week) == (revision > 336 ? revision - 336 : nil))
    }
    var brief = HistoryAge(clusterID: 7)
    for revision: Revision in 1...400 {
      brief.advance(by: 10_000, to: revision, retention: Self.day)
    }
    #expect(brief.revision(olderThan: Self.minute) == 394)
    #expect((340 - 9...340).contains(try #require(brief.revision(olderThan: 10 * Self.minute))))
    #expect(brief.text.split(separator: " ").count < 2 * 170)
    age.advance(by: 0, to: 5, retention: week)
    #expect(age.revision(olderThan: 1) == nil)
  }

  @Test func theFileIsReadOnlyIfIntactAndOfThisCluster() throws {
    var age = HistoryAge(clusterID: 7)
    age.advance(by: 0, to: 3, retention: 5_000)
    age.advance(by: 6_000, to: 9, retention: 5_000)
    #expect(age.text.hasPrefix("1 7 6000 3 0 9 6000 "))
    for text in [
      "", "1 7", age.text.replacing("7 6000", with: "7 9000"), String(age.text.dropLast(2)),
    ] {
      #expect(HistoryAge(text: text, clusterID: 7) == nil)
    }
    #expect(HistoryAge(text: age.text, clusterID: 8) == nil)
    try withProjectionFolder { folder in
      try age.text.write(toFile: folder + "/history-age", atomically: true, encoding: .utf8)
      #expect(RetentionClock(directory: folder, clusterID: 7, retention: 5_000).age == age)
    }
  }

  /// To a replica whose clock is ahead, every event looks old; to one that is behind, none does.
  @Test(arguments: [false, true]) func retentionIgnoresTimestamps(areInTheFuture: Bool) async throws
  {
    let folder = NSTemporaryDirectory() + "/taffrail-clock-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: folder) }
    func start(retention: UInt64) async throws -> Replica {
      try await Replica.start(
        configuration: ReplicaConfiguration(
          clusterID: 7, id: 1, dataDirectory: folder,
          retention: .init(milliseconds: retention, bytes: 0)), logger: quietLogger())
    }
    let first = try await start(retention: 0)
    let now = wallClockMilliseconds()
    for number in 1...5 {
      var transaction = put("a", "\(number)")
      transaction.timeMilliseconds = areInTheFuture ? now + 400 * Self.day : now - 400 * Self.day
      _ = try await first.commit(transaction)
    }
    await first.shutdown()
    let replica = try await start(retention: areInTheFuture ? 1 : 7 * Self.day)
    // The floor shows that a pass of retention has run.
    let oldest: Revision = areInTheFuture ? 5 : 2
    if !areInTheFuture { _ = try await replica.compact(to: 2, timeMilliseconds: now) }
    let path = "\(folder)/\(Projection.fileName)"
    let found = try await poll("a compaction") {
      let revision = try HistoryReader(path: path).oldestRevision
      return revision >= oldest ? revision : nil
    }
    #expect(found == oldest)
    await replica.shutdown()
  }

  /// One event every ten seconds; the clock is wrong for the revisions 1,001 to 1,060.
  @Test(arguments: [400 * 1_440, 60, -60, -400 * 1_440] as [Int64])
  func findsEveryTimeAtWhichTheClockWasRight(errorMinutes: Int64) throws {
    try withProjectionFolder { folder in
      let time = { (revision: Revision) in 1_000 * Self.day + revision * 10_000 }
      var state = KeyspaceState()
      let entries = (1...2_000 as ClosedRange<Revision>).map { revision in
        var transaction = put("a", "\(revision)")
        let error = (1_001...1_060).contains(revision) ? errorMinutes * 60_000 + 3_000 : 0
        transaction.timeMilliseconds = UInt64(Int64(time(revision)) + error)
        return AppliedEntry(index: revision, term: 1, transaction, to: &state)
      }
      let (projection, _) = try openProjection(folder)
      try projection.write(batch: entries)
      let reader = try HistoryReader(path: "\(folder)/\(Projection.fileName)")
      for revision: Revision in [1, 650, 690, 980, 1_000, 1_061, 1_080, 1_370, 1_410, 2_000] {
        #expect(try reader.revision(atTime: time(revision) + 5_000) == revision)
      }
      #expect(try reader.revision(atTime: time(0) - Self.day) == nil)
    }
  }
}
