import Keyspace
import Synchronization
import TestSupport
import Testing

/// The cost and the fairness of watches that start in the past.
@Suite struct WatchResumeTests {
  private final class Sink: WatchSink {
    let partition: WatchPartition?
    let replayPolicy: ReplayPolicy
    let revisions: Mutex<[Revision]> = Mutex([])

    init(partition: WatchPartition? = nil, policy: ReplayPolicy = ReplayPolicy()) {
      (self.partition, replayPolicy) = (partition, policy)
    }

    func receive(_ events: [Event], upTo revision: Revision) {
      revisions.withLock { $0 += events.map(\.revision) }
    }

    func end(_ error: StoreError) {}
  }

  private final class Store {
    final class Record: Sendable {
      let replays: Mutex<[WatchHub.Replay]> = Mutex([])
      let indexed: Atomic<Int> = Atomic(0)
    }

    let hub: WatchHub
    let record: Record = Record()
    private(set) var events: [Event] = []
    private var state: KeyspaceState = KeyspaceState()

    init(windowEvents: Int) {
      hub = WatchHub(
        snapshot: state.snapshot, window: EventWindow(maximumCount: windowEvents), wake: {},
        replay: { [record] replay in record.replays.withLock { $0.append(replay) } })
    }

    func put(_ key: String, _ value: UInt8) {
      let written = state.apply(
        Transaction(
          mutations: [.put(key: Key(key), value: [value], revisionOffset: nil)],
          provenance: Provenance(user: "test", verb: "update"), timeMilliseconds: 0)
      ).events
      events += written
      hub.publish(state.snapshot, events: written)
    }

    /// Returns the backlog of a watch on the pods with one value.
    func backlog(of value: UInt8, after revision: Revision) throws -> [Revision] {
      let sink = Sink(
        partition: WatchPartition(scope: Key("pods/"), indexName: "value", value: [value]) {
          [record] event in
          record.indexed.add(1, ordering: .relaxed)
          return [event.value]
        })
      let watch = try hub.watch(prefix: Key("pods/"), after: revision, oldest: 0, sink: sink)
      defer { watch.cancel() }
      hub.deliverBacklogs()
      return sink.revisions.withLock { $0 }
    }

    func replay(_ policy: ReplayPolicy) throws(StoreError) -> WatchHub.Watch {
      try hub.watch(prefix: Key("pods/"), after: 0, oldest: 0, sink: Sink(policy: policy))
    }

    var started: [ObjectIdentifier] { record.replays.withLock { $0.map(\.id) } }
  }

  @Test(arguments: 0..<5 as Range<UInt64>)
  func aBacklogHasExactlyTheEventsOfItsPartition(seed: UInt64) throws {
    var random = SplitMix64(seed: seed)
    let store = Store(windowEvents: 200)
    for _ in 0..<60 {
      for _ in 0...random.next(below: 300) {
        store.put(random.pick(["pods/a/x", "pods/b/x", "nodes//x"]), UInt8(random.next(below: 5)))
      }
      for _ in 0..<3 {
        let recent = store.events.suffix(1 + random.next(below: 199))
        let value = UInt8(random.next(below: 5))
        let expected = recent.dropFirst().filter {
          $0.value == [value] && $0.key.hasPrefix(Key("pods/"))
        }
        let start = try #require(recent.first).revision
        #expect(try store.backlog(of: value, after: start) == expected.map(\.revision))
      }
    }
  }

  @Test func aMassResumeIndexesEachEventOnce() throws {
    let store = Store(windowEvents: 10_000)
    for number in 0..<2_000 { store.put("pods/a/\(number)", UInt8(number % 100)) }
    for value: UInt8 in 0..<100 { #expect(try store.backlog(of: value, after: 0).count == 20) }
    #expect(store.record.indexed.load(ordering: .relaxed) == 2_000)
  }

  @Test func anOwnerHasTwoReplaysInFlightAndOthersDoNotWaitForIt() throws {
    let store = Store(windowEvents: 1)
    for _ in 0..<10 { store.put("pods/a/x", 0) }
    let busy = try (0..<6).map { _ in try store.replay(ReplayPolicy(owner: [1])) }
    let other = try store.replay(ReplayPolicy(owner: [2]))
    #expect(store.started == [busy[0], busy[1], other].map(ObjectIdentifier.init))

    busy[2].cancel()
    #expect(store.hub.finishReplay(busy[0], after: 10))
    store.hub.failReplay(busy[1], .unavailable("a read failed"))
    busy[3].cancel()
    #expect(store.started.dropFirst(3) == busy[3...].map(ObjectIdentifier.init)[...])

    let rejected = [
      ReplayPolicy(owner: [1], waits: false), ReplayPolicy(owner: [3], maximumRevisions: 9),
    ]
    for policy in rejected {
      #expect(throws: StoreError.compacted(oldest: 9)) { try store.replay(policy) }
    }
    _ = try store.replay(ReplayPolicy(owner: [3], maximumRevisions: 10, waits: false))
    #expect(store.started.count == 7)
  }
}
