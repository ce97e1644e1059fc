import EventStore
import Keyspace
import TestSupport
import Testing

@testable import ClusterBackups

/// In these tests an object's time equals its revision.
struct RestorePlanTests {
  private static func full(_ revision: Revision) -> StreamObject {
    StreamObject(revision: revision, timeMilliseconds: revision)
  }

  private static func batch(_ since: Revision, _ revision: Revision) -> StreamObject {
    StreamObject(since: since, revision: revision, timeMilliseconds: revision)
  }

  private static func stream(_ range: ClosedRange<Revision>, parent: StreamSummary? = nil) throws
    -> StreamSummary
  {
    try #require(
      StreamSummary(
        id: StreamID(parent: parent?.id), fulls: [full(range.lowerBound)],
        newestBatch: batch(range.lowerBound, range.upperBound)))
  }

  private func select(
    _ streams: [StreamSummary], _ moment: StoreRestore.Moment, named: String? = nil
  ) throws(BackupError) -> StreamSummary {
    try StreamSummary.select(from: streams, at: moment, named: named, url: "s3://b")
  }

  @Test func selectsTheStreamThatWasCurrent() throws {
    let old = try Self.stream(10...20)
    let new = try Self.stream(30...40, parent: old)
    let table: [(StoreRestore.Moment, StreamSummary)] = [
      (.newest, new), (.time(5), old), (.time(25), old), (.time(30), new), (.time(99), new),
      (.revision(5), old), (.revision(20), old), (.revision(25), new), (.revision(99), new),
    ]
    for (moment, expected) in table { #expect(try select([new, old], moment) == expected) }
  }

  @Test func asksWhenClustersOverlapOrAreUnrelated() throws {
    let old = try Self.stream(10...50)
    let (copy, unrelated) = (try Self.stream(30...40, parent: old), try Self.stream(60...70))
    for (other, cause) in [(copy, "ran at the same time"), (unrelated, "unrelated clusters")] {
      let error = try #require(throws: BackupError.self) { try select([old, other], .newest) }
      for text in [cause, "--s3-stream", "\(old.id)", "\(other.id)"] {
        #expect(error.description.contains(text))
      }
      #expect(try select([old, other], .newest, named: "\(old.id)") == old)
    }
    #expect(try select([old, copy], .time(25)) == old)
    #expect(throws: BackupError.self) { try select([old], .newest, named: "x") }
    #expect(throws: BackupError.self) { try select([], .newest) }
  }

  @Test func namesOnlyRelatedStreamsWithNewerWrites() throws {
    let old = try Self.stream(10...20)
    let (new, unrelated) = (try Self.stream(30...40, parent: old), try Self.stream(60...70))
    let contents = BucketContents(url: "s3://b", streams: [unrelated, new, old])
    let lines = contents.writes(after: 15, of: old.id)
    #expect(lines.count == 2 && lines.first?.contains("\(old.id), has 5 more revisions") == true)
    #expect(lines.last?.contains("\(new.id), is of a later restore") == true)
    #expect(contents.writes(after: 40, of: new.id).isEmpty)
  }

  @Test func followsOverlapsAndReportsGaps() throws {
    let stream = try Self.stream(10...50)
    let batches = [(8, 12), (8, 20), (12, 15), (15, 30), (40, 50)].map { Self.batch($0.0, $0.1) }
    func chain(_ moment: StoreRestore.Moment) throws(BackupError) -> [Revision] {
      try stream.chain(from: Self.full(10), among: batches, to: moment).map(\.revision)
    }
    #expect(try chain(.revision(30)) == [20, 30])
    #expect(try chain(.time(19)) == [20])
    #expect(try chain(.revision(10)) == [])
    for moment in [StoreRestore.Moment.newest, .time(35), .revision(45)] {
      let error = #expect(throws: BackupError.self) { try chain(moment) }
      #expect(error?.description.contains("pass --at 30") == true)
    }
  }

  @Test(arguments: 1...50 as ClosedRange<UInt64>)
  func retentionKeepsEveryMomentOfItsPeriod(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let retention = 1 + random.next() % 200
    var (fulls, batches, now) = ([Self.full(1)], [StreamObject](), Revision(1))
    for _ in 0..<60 {
      batches.append(Self.batch(now, now + 1 + random.next() % 9))
      now = batches[batches.count - 1].revision
      guard random.next() % 5 == 0 else { continue }
      fulls.append(Self.full(now))
      fulls.removeFirst(
        BucketRetention.expiredCount(of: fulls, now: now, retentionMilliseconds: retention))
      batches.removeAll { $0.revision <= fulls[0].revision }
      #expect(fulls.count { $0.timeMilliseconds + retention <= now } <= 1)
    }
    let stream = try #require(
      StreamSummary(id: StreamID(parent: nil), fulls: fulls, newestBatch: batches.last))
    for time in max(1, now - min(now, retention))...now {
      let base = try #require(stream.bases(for: .time(time)).first)
      let chain = try stream.chain(from: base, among: batches, to: .time(time))
      #expect(base.revision <= time && (chain.last ?? base).revision >= time)
    }
  }

  @Test(arguments: [([], true), ([91], false), ([90], true), ([101], true), ([95, 200], false)])
  func decidesWhenAFullBackupIsDue(times: [UInt64], isDue: Bool) {
    #expect(
      BucketRetention.isDue(times.map(Self.full), now: 100, intervalMilliseconds: 10) == isDue)
  }
}
