import APIServer
import Keyspace
import Logging
import PastCluster
import Testing

@testable import ClusterFork

/// A write reaches the watches of a store in any order, and a worker can run in between.
struct LateWatchTests {
  /// Delivers no event to any watch.
  private struct SilentStore: EventStore {
    let store: MemoryStore = MemoryStore(entries: [], revision: 1)

    var oldestWatchRevision: Revision { store.oldestWatchRevision }

    func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
      try await store.commit(transaction)
    }
    func current() -> any KeyspaceReader { store.current() }
    func barrier() async throws(StoreError) -> Revision { try await store.barrier() }
    func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
      try await store.history(at: revision)
    }
    func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
      -> any WatchHandle
    {
      try store.watch(prefix: Key("none/"), after: revision, sink: sink)
    }
  }

  @Test func aDefinitionThatTheCatalogueHasYetToSeeIsReconciledAgain() async throws {
    let (store, name) = (SilentStore(), "widgets.example.com")
    let server = try await PastServer.start(
      PastState(revision: 1), store: store, name: "test", namespace: "default", redactionAdvice: "",
      logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    ) { _ in }
    let whileAbsent = try? await server.api.reconcileDefinition(name)
    let key = Key(
      resource: "customresourcedefinitions", group: "apiextensions.k8s.io", namespace: "",
      name: name)
    _ = try? await store.commit(
      Transaction(
        mutations: [.put(key: key, value: Array("{}".utf8), revisionOffset: nil)],
        provenance: Provenance(user: "test", verb: "create"), timeMilliseconds: 0))
    let whileStored = try? await server.api.reconcileDefinition(name)
    await server.stop()
    #expect(whileAbsent == true && whileStored == false)
  }
}
