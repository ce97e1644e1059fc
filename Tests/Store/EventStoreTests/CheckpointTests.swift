import Foundation
import Keyspace
import Synchronization
import Testing

@testable import EventStore

struct CheckpointTests {
  private final class Writer {
    static let limit: Int = 2 << 20

    let path: String
    private let projection: Projection
    private var state: KeyspaceState = KeyspaceState()

    init(_ directory: String) throws {
      path = "\(directory)/\(Projection.fileName)"
      projection = try Projection.open(
        path: path, clusterID: 7, replicaID: 2, writeAheadLogBytes: Self.limit
      ).projection
    }

    /// Commits one entry, and returns the size of the write-ahead log's file.
    func write() throws -> Int {
      let index = projection.meta.appliedIndex + 1
      let transaction = Transaction(
        mutations: [.put(key: Key("a"), value: noise(40_000, seed: index), revisionOffset: nil)],
        provenance: Provenance(user: "u", verb: "v"), requestID: index, timeMilliseconds: 0)
      try projection.write(batch: [AppliedEntry(index: index, term: 1, transaction, to: &state)])
      return try #require(
        FileManager.default.attributesOfItem(atPath: path + "-wal")[.size] as? Int)
    }
  }

  @Test func aLastingReaderCostsOneWaitPerDoublingUntilTheLogRestarts() {
    var schedule = CheckpointSchedule(limit: 80, first: 40)
    for first in [40, 80] {
      let steps = (1...400).map { pages in
        schedule.loggedPages = pages
        return (pages: pages, step: schedule.next())
      }
      #expect(steps.first { $0.step == .passive }?.pages == first)
      #expect(
        steps.filter { $0.step == .awaitReaders }.map(\.pages) == [90, 100, 120, 160, 240, 400])
    }
  }

  @Test func overlappingReadersDoNotKeepTheLogGrowing() throws {
    try withProjectionFolder { directory in
      let writer = try Writer(directory)
      let path = writer.path
      let isDone = Atomic(false)
      let opened = DispatchSemaphore(value: 0)
      let thread = WorkerThread(name: "readers") {
        // Each reader opens before the last one closes.
        var reader = try? HistoryReader(path: path)
        opened.signal()
        while !isDone.load(ordering: .relaxed) {
          reader = withExtendedLifetime(reader) { try? HistoryReader(path: path) }
        }
      }
      defer {
        isDone.store(true, ordering: .relaxed)
        thread.join()
      }
      opened.wait()
      let sizes = try (0..<300).map { _ in try writer.write() }
      #expect(try #require(sizes.max()) < 2 * Writer.limit)
    }
  }

  @Test func theSpaceThatALastingReaderTookIsFreed() throws {
    try withProjectionFolder { directory in
      let writer = try Writer(directory)
      let tolerated = CheckpointSchedule.tolerated(Writer.limit)
      try withExtendedLifetime(HistoryReader(path: writer.path)) {
        while try writer.write() < tolerated + Writer.limit / 16 {}
      }
      _ = try writer.write()
      #expect(try writer.write() <= tolerated)
    }
  }
}
