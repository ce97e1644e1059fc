import Keyspace
import Synchronization
import TestSupport
import Testing

@testable import EventStore

@Suite struct ReplayPacingTests {
  /// Takes a batch only when the test allows it.
  private final class PacedSink: WatchSink {
    let revisions: Mutex<[Revision]> = Mutex([])
    let requests: AsyncStream<Resume>
    private let requested: AsyncStream<Resume>.Continuation
    private let last: Revision

    init(last: Revision) {
      self.last = last
      (requests, requested) = AsyncStream.makeStream(bufferingPolicy: .bufferingOldest(1))
    }

    func receive(_ events: [Event], upTo revision: Revision) {
      revisions.withLock { $0 += events.map(\.revision) }
      if revision >= last { requested.finish() }
    }

    func whenReady(_ resume: @escaping Resume) { requested.yield(resume) }
    func end(_ error: StoreError) { requested.finish() }
  }

  private typealias Resume = @Sendable () -> Void

  @Test func aReplayOfLargeObjectsWaitsForItsSinkAfterEachSmallBatch() async throws {
    let directory = try TemporaryDirectory()
    let replica = try await Replica.start(
      configuration: ReplicaConfiguration(
        clusterID: 7, id: 1, dataDirectory: directory.path + "/data",
        retention: .init(milliseconds: 0, bytes: 0), windowEvents: 2),
      logger: quietLogger())
    let large = String(repeating: "x", count: 1 << 20)
    for _ in 1...20 { _ = try await replica.commit(put("a/b", large)) }
    _ = try await replica.historyReader()
    let sink = PacedSink(last: 20)
    let watch = try replica.watch(prefix: Key("a/"), after: 0, sink: sink)
    var taken = 0
    for await resume in sink.requests {
      // Another replay passes this one, which must not have advanced meanwhile.
      let other = CollectingSink()
      let passing = try replica.watch(prefix: Key("a/none"), after: 0, sink: other)
      await other.seen(20)
      passing.cancel()
      let count = sink.revisions.withLock { $0.count }
      #expect(count - taken <= 2)
      taken = count
      resume()
    }
    #expect(taken >= 16 && sink.revisions.withLock { $0 } == Array(1...20))
    watch.cancel()
    await replica.shutdown()
    withExtendedLifetime(directory) {}
  }
}
