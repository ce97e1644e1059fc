import Keyspace
import Synchronization
import TestSupport
import Testing

@testable import EventStore

@Suite struct PartitionedWatchTests {
  /// Follows the keys whose old or new value is one given byte.
  private final class Sink: WatchSink {
    let partition: WatchPartition?
    let batches: Mutex<[[Revision]]> = Mutex([])

    init(value: UInt8) {
      partition = WatchPartition(
        scope: Key("pods/"), indexName: "value", value: [value], index: Self.values)
    }

    @Sendable static func values(_ event: Event) -> [[UInt8]] {
      Array(Set([event.value, event.previous?.value ?? []]))
    }

    func receive(_ events: [Event], upTo revision: Revision) {
      batches.withLock { $0.append(events.map(\.revision)) }
    }

    func end(_ error: StoreError) {}
  }

  @Test func theWindowGrowsWithTheNumberOfWatches() throws {
    var state = KeyspaceState()
    let hub = WatchHub(
      snapshot: state.snapshot, window: EventWindow(maximumBytes: 1), wake: {}, replay: { _ in })
    func write() -> Int {
      let put = Mutation.put(key: Key("pods/a/x"), value: [1], revisionOffset: nil)
      let transaction = Transaction(
        mutations: [put], provenance: Provenance(user: "test", verb: "update"), timeMilliseconds: 0)
      let events = state.apply(transaction).events
      hub.publish(state.snapshot, events: events)
      return hub.counts.windowEvents
    }
    let watch = try hub.watch(prefix: Key("pods/"), after: 0, oldest: 0, sink: Sink(value: 1))
    #expect([write(), write()] == [1, 2])
    watch.cancel()
    watch.cancel()
    #expect(write() == 0)
    #expect(hub.counts.live == 0)
  }

  @Test(arguments: 0..<5 as Range<UInt64>)
  func aWatchIsCalledOnlyForItsPartitionAndMissesNothing(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    var state = KeyspaceState()
    let hub = WatchHub(snapshot: state.snapshot, window: EventWindow(), wake: {}, replay: { _ in })
    let watches = try (0..<20).map { (number: UInt8) in
      let prefix = Key(number < 10 ? "pods/" : "pods/a/")
      return try hub.watch(prefix: prefix, after: 0, oldest: 0, sink: Sink(value: number % 10))
    }
    watches[0].cancel()
    var batches: [[Event]] = []
    for _ in 0..<50 {
      let batch = (0..<3).flatMap { _ -> [Event] in
        let key = ["pods/a/x", "pods/a/y", "pods/b/x", "nodes//x"][
          .random(in: 0..<4, using: &random)]
        let put = Mutation.put(
          key: Key(key), value: [.random(in: 0..<10, using: &random)], revisionOffset: nil)
        let provenance = Provenance(user: "test", verb: "update")
        return state.apply(
          Transaction(mutations: [put], provenance: provenance, timeMilliseconds: 0)
        )
        .events
      }
      hub.publish(state.snapshot, events: batch)
      batches.append(batch)
    }
    for watch in watches.dropFirst() {
      let sink = try #require(watch.sink as? Sink)
      let expected = batches.map { batch in
        batch.filter {
          $0.key.hasPrefix(watch.prefix) && Sink.values($0).contains(sink.partition?.value ?? [])
        }.map(\.revision)
      }
      // The first batch is the empty backlog.
      #expect(sink.batches.withLock { $0 } == [[]] + expected.filter { !$0.isEmpty })
      #expect(watch.deliveredRevision == state.snapshot.revision)
    }
    #expect(watches[0].deliveredRevision == 0)
    #expect(hub.counts.live == 19)
    let late = try hub.watch(prefix: Key("pods/"), after: 0, oldest: 0, sink: Sink(value: 1))
    #expect(late.deliveredRevision == 0, "the backlog has not been delivered")
  }
}
