import EtcdStore
import EventStore
import Foundation
import Keyspace
import TestSupport
import Testing

/// One three-member etcd for a whole suite.
private struct SharedEtcd: SuiteTrait, TestScoping {
  @TaskLocal static var current: EtcdCluster?

  func provideScope(
    for test: Test, testCase: Test.Case?, performing body: @Sendable () async throws -> Void
  ) async throws {
    guard EtcdCluster.isInstalled else { return try await body() }
    try await EtcdCluster.with(members: 3) { etcd in
      try await Self.$current.withValue(etcd) { try await body() }
    }
  }
}

/// The behaviour that the API server relies on, checked against both stores. On etcd the tests run
/// at once under different prefixes, so each is another program to the others.
@Suite(SharedEtcd()) struct EventStoreContractTests {
  enum Backend: Sendable {
    case builtIn, etcd

    static let all: [Backend] = EtcdCluster.isInstalled ? [.builtIn, .etcd] : [.builtIn]
  }

  /// A new, empty cluster.
  private final class Cluster {
    private let backend: Backend
    private let path: String = temporaryPath()
    private(set) var stores: [any EventStore] = []

    var store: any EventStore { stores[0] }
    /// Another server on etcd; the same replica of the built-in store.
    var peer: any EventStore { stores[stores.count - 1] }

    private init(_ backend: Backend) { self.backend = backend }

    static func with(_ backend: Backend, _ body: (Cluster) async throws -> Void) async throws {
      let cluster = Cluster(backend)
      defer { try? FileManager.default.removeItem(atPath: cluster.path) }
      try await cluster.restart()
      do { try await body(cluster) } catch { Issue.record(error) }
      await cluster.stop()
    }

    /// Discards everything that the servers hold in memory.
    func restart() async throws {
      await stop()
      switch backend {
      case .builtIn:
        let configuration = ReplicaConfiguration(clusterID: 1, id: 1, dataDirectory: path)
        stores = [try await Replica.start(configuration: configuration, logger: quiet)]
      case .etcd:
        let etcd = try #require(SharedEtcd.current)
        stores = [try await etcd.store(path), try await etcd.store(path, first: 1)]
      }
      _ = try await patiently { try await store.barrier() }
    }

    func stop() async {
      for store in stores {
        await (store as? Replica)?.shutdown()
        await (store as? EtcdStore)?.shutdown()
      }
    }
  }

  @Test(arguments: Backend.all) func transactionsAreAtomic(backend: Backend) async throws {
    try await Cluster.with(backend) { cluster in
      let store = cluster.store
      #expect(store.current().revision == 0)
      let first = try await store.write(.init(["a": "rv=$;", "b": "", "c": "3"], if: ["a": 0]))
      let before = store.current()
      let second = try await store.write(.init(["a": "$", "c": nil], if: ["a": first, "x": 0]))
      let rejected = try await [
        store.commit(.init(["n": "1", "b": nil], if: ["b": first, "a": first, "c": first])),
        store.commit(.init(["n": "1"], if: ["c": first])), store.commit(.init([:], if: ["b": 0])),
      ]
      let conflicts = [("a", second), ("c", 0), ("b", first)]
      #expect(rejected == conflicts.map { .conflict(key: Key($0), actual: $1) })
      #expect(before["a"] == "rv=\(first);" && before["c"] == "3" && second > first)
      let expected = [
        Entry(
          key: Key("a"), value: Array("\(second)".utf8), createRevision: first, modRevision: second),
        Entry(key: Key("b"), value: [], createRevision: first, modRevision: first),
      ]
      for invalid in [Transaction([:]), .init(["a": "1", "a": "2"]), .init(["": "1"])] {
        await expectFailure("invalid") { _ = try await store.commit(invalid) }
      }
      #expect(store.current().entries(prefix: Key("")) == expected)
      try await cluster.restart()
      #expect(cluster.store.current().entries(prefix: Key("")) == expected)
      #expect(cluster.store.current().revision == second)
      await expectFailure("stopped") { _ = try await store.commit(.init(["a": "1"])) }
    }
  }

  @Test(arguments: Backend.all) func aRetryTakesEffectOnce(backend: Backend) async throws {
    try await Cluster.with(backend) { cluster in
      let watch = try Recorder(cluster.store, "", after: 0)
      let create = Transaction(["a": "1"], if: ["a": 0], id: 7)
      let revisions = try await withThrowingTaskGroup(of: Revision.self) { group in
        for store in cluster.stores + cluster.stores {
          group.addTask { try await store.write(create) }
        }
        return try await group.reduce(into: Set()) { $0.insert($1) }
      }
      // After this the compare holds again, so only the request ID prevents a second create.
      let deleted = try await cluster.store.write(.init(["a": nil]))
      #expect(revisions == [try await cluster.peer.write(create)])
      #expect(try await watch.events(upTo: deleted).map(\.kind) == [.put, .delete])
      try await cluster.restart()
      #expect(revisions == [try await cluster.store.write(create)])
      #expect(cluster.store.current()["a"] == nil)
    }
  }

  @Test(arguments: Backend.all) func readsAreLinearizable(backend: Backend) async throws {
    try await Cluster.with(backend) { cluster in
      try await withThrowingTaskGroup(of: Void.self) { group in
        for (store, other) in [(cluster.store, cluster.peer), (cluster.peer, cluster.store)] {
          group.addTask {
            var increments = 0
            while increments < 20 {
              let state = store.current()
              let next = Int(state["n"] ?? "0").map { $0 + 1 } ?? 0
              let read = state.get(Key("n"))?.modRevision ?? 0
              let write = Transaction(
                ["n": "\(next)"], if: ["n": read], id: .random(in: 1 ... .max))
              let result = try await patiently { try await store.commit(write) }
              guard case .committed(let revision) = result else { continue }
              increments += 1
              #expect(try await patiently { try await other.barrier() } >= revision)
              #expect(Int(other.current()["n"] ?? "0") ?? 0 >= next)
            }
          }
        }
        for try await _ in group {}
      }
      _ = try await cluster.store.barrier()
      #expect(cluster.store.current()["n"] == "40")
    }
  }

  @Test(arguments: Backend.all) func watchesAndHistoryAgree(backend: Backend) async throws {
    try await Cluster.with(backend) { cluster in
      let author = Provenance(
        user: "u", impersonator: "i", agent: "a", verb: "delete", subresource: "s", cause: 3,
        reason: "r")
      let start = try await cluster.store.write(.init(["p/old": "0"]))
      let live = try Recorder(cluster.store, "p/", after: start)
      let first = try await cluster.peer.write(.init(["p/b": "$", "q": "1", "p/a": "1"]))
      let second = try await cluster.peer.write(
        .init(["p/old": nil, "p/none": nil], id: 9, by: author, time: 5))
      var last = second
      for _ in 0..<70 { last = try await cluster.peer.write(.init(["q": "$"])) }
      func check(_ watch: Recorder) async throws {
        let events = try await watch.events(upTo: last)
        let lines = events.map {
          "\($0.revision) \($0.kind) \($0.key) \(String(decoding: $0.value, as: UTF8.self))"
        }
        #expect(
          lines == ["\(first) put p/b \(first)", "\(first) put p/a 1", "\(second) delete p/old "])
        let deletion = try #require(events.last)
        #expect(deletion.provenance == author && deletion.timeMilliseconds == 5)
        #expect(deletion.requestID == 9 && deletion.previous?.modRevision == start)
        let past = try await cluster.store.history(at: first)
        #expect([past["p/old"], past["p/b"], past["q"]] == ["0", "\(first)", "1"])
        #expect(try await cluster.store.history(at: start).count(from: Key(""), to: nil) == 1)
      }
      try await check(live)
      try await check(Recorder(cluster.store, "p/", after: start))
      try await cluster.restart()
      try await check(Recorder(cluster.store, "p/", after: start))
      let store = cluster.store
      #expect(throws: StoreError.future(current: last)) { try Recorder(store, "", after: last + 1) }
      await #expect(throws: StoreError.future(current: last)) {
        try await store.history(at: last + 1)
      }
      #expect(try await store.compact(to: second, timeMilliseconds: 0) == second)
      try await eventually { store.oldestWatchRevision == second }
      let compacted = StoreError.compacted(oldest: second)
      #expect(throws: compacted) { try Recorder(store, "", after: first) }
      await #expect(throws: compacted) { try await store.history(at: first) }
      #expect(try await Recorder(store, "q", after: second).events(upTo: last).count == 70)
    }
  }
}
