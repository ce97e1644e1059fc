import EventStore
import JSONDocument
import Keyspace
import NIOHTTP1
import Synchronization
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

/// The work for one CRD does not depend on the number of CRDs.
@Suite struct CustomResourceScaleTests {
  private static let crds: String = CustomResourceTests.definitions
  private static let services: String = "/apis/apiregistration.k8s.io/v1/apiservices"

  /// Records the largest transaction, and can end its watches as a snapshot restore does.
  private final class ObservedStore: EventStore {
    private let store: any EventStore
    private let watches: Mutex<[(sink: any WatchSink, handle: any WatchHandle)]> = Mutex([])
    let maximumCompares: Mutex<Int> = Mutex(0)

    init(_ store: any EventStore) { self.store = store }

    /// Stops the watches of CRDs and APIServices; the result reports the interruption.
    func interruptWatches() -> @Sendable () -> Void {
      let all = watches.withLock { $0 }
      for (_, handle) in all { handle.cancel() }
      return { for (sink, _) in all { sink.end(.compacted(oldest: 0)) } }
    }

    func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
      if transaction.mutations.contains(where: { $0.key.hasPrefix(CustomResources.prefix) }) {
        maximumCompares.withLock { $0 = max($0, transaction.compares.count) }
      }
      return try await store.commit(transaction)
    }

    func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
      -> any WatchHandle
    {
      let handle = try store.watch(prefix: prefix, after: revision, sink: sink)
      if [CustomResources.prefix, AggregatedAPIs.prefix].contains(prefix) {
        watches.withLock { $0.append((sink, handle)) }
      }
      return handle
    }

    func barrier() async throws(StoreError) -> Revision { try await store.barrier() }
    func current() -> any KeyspaceReader { store.current() }
    func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
      try await store.history(at: revision)
    }
    var oldestWatchRevision: Revision { store.oldestWatchRevision }
  }

  private static func crd(_ number: Int, version: String) throws -> JSONValue {
    try SampleObjects.crd(
      "things\(number)", group: "example.com", kind: "Thing\(number)", version: version)
  }

  private static func awaitStatus(_ status: Int, of path: String, _ server: TestServer) async throws
  {
    try await eventually("\(status) for \(path)") {
      try await server.admin.get(path).status == status
    }
  }

  @Test func addingChangingAndDeletingACRDTouchesNoOther() async throws {
    try await TestServer.run(store: ObservedStore.init) { server in
      let store = try #require(server.api.registry.store as? ObservedStore)
      let others = 60
      for number in 1...others {
        try await server.admin.create(Self.crds, try Self.crd(number, version: "v\(number)"))
      }
      for number in 1...others {
        try await Self.awaitStatus(200, of: "/apis/example.com/v\(number)", server)
        try await Self.awaitStatus(200, of: "\(Self.services)/v\(number).example.com", server)
      }
      let resources = server.api.registry.customResources
      let apis = server.api.dispatcher.handlers.aggregation.apis
      let (before, servicesBefore) = (resources.counts, apis.parsedCount)
      // One parse for the creation and one for the status.
      #expect(before.parsed <= 2 * others)

      let path = Self.crds + "/things0.example.com"
      let service = Self.services + "/v0.example.com"
      try await CustomResourceTests.define(server.admin, try Self.crd(0, version: "v0"))
      try await Self.awaitStatus(200, of: service, server)
      #expect(
        try await server.admin.merge(path, ["spec": ["names": ["shortNames": ["t"]]]]).status == 200
      )
      try await eventually("the short name") {
        try await server.admin.get("/apis/example.com/v0").json["resources"]?[0]?["shortNames"] == [
          "t"
        ]
      }
      #expect(try await server.admin.send(.DELETE, path).status == 200)
      try await Self.awaitStatus(404, of: service, server)

      // Seven writes: create, status, patch, status, and three for the deletion.
      #expect(resources.counts.parsed - before.parsed <= 7)
      #expect(resources.counts.reconciled - before.reconciled < others / 2)
      #expect(apis.parsedCount - servicesBefore < others / 2)
      #expect(store.maximumCompares.withLock { $0 } == 1)
    }
  }

  @Test func changesMissedByTheWatchAreFoundWithoutParsingTheRest() async throws {
    try await TestServer.run(store: ObservedStore.init) { server in
      let store = try #require(server.api.registry.store as? ObservedStore)
      for number in 1...5 {
        try await CustomResourceTests.define(
          server.admin, try Self.crd(number, version: "v\(number)"))
        try await Self.awaitStatus(200, of: "/apis/example.com/v\(number)", server)
        try await Self.awaitStatus(200, of: "\(Self.services)/v\(number).example.com", server)
      }
      let before = server.api.registry.customResources.counts
      let report = store.interruptWatches()
      try await server.admin.create(Self.crds, try Self.crd(6, version: "v6"))
      _ = try await server.api.registry.commit(
        server.api.registry.transaction(
          compares: [],
          mutations: [.delete(key: CustomResources.key(ofDefinition: "things1.example.com"))],
          context: Bootstrap.context, verb: "delete"))
      #expect(try await server.admin.send(.DELETE, Self.services + "/v2.example.com").status == 200)
      report()
      try await Self.awaitStatus(200, of: "/apis/example.com/v6", server)
      try await Self.awaitStatus(404, of: "/apis/example.com/v1", server)
      try await Self.awaitStatus(404, of: Self.services + "/v1.example.com", server)
      try await Self.awaitStatus(200, of: Self.services + "/v2.example.com", server)
      #expect(server.api.registry.customResources.counts.parsed - before.parsed == 3)
    }
  }

  @Test func aDeletedLocalAPIServiceIsRestored() async throws {
    try await TestServer.run { server in
      let service = Self.services + "/v1.example.com"
      try await CustomResourceTests.define(server.admin, try Self.crd(1, version: "v1"))
      try await Self.awaitStatus(200, of: service, server)
      #expect(try await server.admin.send(.DELETE, service).status == 200)
      try await Self.awaitStatus(200, of: service, server)
    }
  }
}
