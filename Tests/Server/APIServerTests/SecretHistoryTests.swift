import JSONDocument
import Keyspace
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// A store that records writes as older than they are.
private final class BackdatingStore: EventStore {
  private let store: any EventStore
  private let ageMilliseconds: LockedBox<UInt64>

  init(_ store: any EventStore, ageMilliseconds: LockedBox<UInt64>) {
    self.store = store
    self.ageMilliseconds = ageMilliseconds
  }

  var oldestWatchRevision: Revision { store.oldestWatchRevision }

  func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    var transaction = transaction
    transaction.timeMilliseconds -= ageMilliseconds.value
    return try await store.commit(transaction)
  }

  func current() -> any KeyspaceReader { store.current() }

  func barrier() async throws(StoreError) -> Revision { try await store.barrier() }

  func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    try await store.history(at: revision)
  }

  func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  { try store.watch(prefix: prefix, after: revision, sink: sink) }
}

@Suite struct SecretHistoryTests {
  private static let secrets = "/api/v1/namespaces/team/secrets"
  private static let (first, second) = ("Zmlyc3Q=", "c2Vjb25k")

  /// Runs `body` with the namespace `team` and a user who has every permission through RBAC.
  private func run(
    _ body: (_ admin: TestClient, _ user: TestClient, _ age: LockedBox<UInt64>) async throws -> Void
  ) async throws {
    let age = LockedBox<UInt64>(0)
    try await TestServer.run(
      store: { BackdatingStore($0, ageMilliseconds: age) },
      body: { server in
        let admin = server.admin
        try await write(admin, .POST, "/api/v1/namespaces", ["metadata": ["name": "team"]])
        try await write(
          admin, .POST, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
          [
            "metadata": ["name": "user"], "subjects": [["kind": "User", "name": "user"]],
            "roleRef": ["kind": "ClusterRole", "name": "cluster-admin"],
          ])
        try await body(admin, admin.with("Impersonate-User", "user"), age)
      })
  }

  /// Sends a write that must succeed and returns the resource version of the response.
  @discardableResult
  private func write(
    _ client: TestClient, _ method: HTTPMethod, _ path: String, _ body: JSONValue? = nil
  ) async throws -> String {
    let response = try await client.send(method, path, body)
    try #require(response.status < 300, "\(response.text)")
    return response.json.resourceVersion
  }

  private func object(_ value: String, name: String = "db") -> JSONValue {
    ["metadata": ["name": .string(name)], "data": ["word": .string(value)]]
  }

  /// Every request that returns the version written at `revision`.
  private func reads(of revision: String, collection: String = secrets) throws -> [String] {
    let number = try #require(Revision(revision))
    // A client can forge a token with any revision and a fresh start time.
    let token = ContinueToken(revision: number, after: Key("a"), began: WallClock.seconds()).text
    let watch = "\(collection)?watch=1&resourceVersion=\(number - 1)"
    return [
      watch, watch + "&fieldSelector=metadata.name%3Ddb", watch + "&labelSelector=%21x",
      watch + "&sendInitialEvents=false&resourceVersionMatch=NotOlderThan",
      "\(collection)?resourceVersion=\(number)&resourceVersionMatch=Exact",
      "\(collection)?resourceVersion=\(number)&limit=10",
      "\(collection)?limit=10&continue=\(token)",
    ]
  }

  /// The value that a list or watch returns first, or its status code if it fails.
  private func outcome(_ client: TestClient, _ path: String) async throws -> String {
    let stream = try await client.open(.GET, path)
    defer { stream.close() }
    let json = try JSONValue(parsing: try #require(try await stream.line()))
    let object = json["object"] ?? json["items"]?.arrayValue?.first ?? json
    return object["data"]?["word"]?.stringValue ?? String(object["code"]?.intValue ?? 0)
  }

  @Test(arguments: [false, true])
  func oldVersionsAreServedOnlyToMasters(isDeleted: Bool) async throws {
    try await run { admin, user, age in
      age.value = HistoryRestriction.horizonMilliseconds
      let revision = try await write(admin, .POST, Self.secrets, object(Self.first))
      try await write(
        admin, isDeleted ? .DELETE : .PUT, Self.secrets + "/db",
        isDeleted ? nil : object(Self.second))
      for path in try reads(of: revision) + reads(of: revision, collection: "/api/v1/secrets") {
        #expect(try await outcome(user, path) == "410", "\(path)")
        #expect(try await outcome(admin, path) == Self.first, "\(path)")
      }
      let removal = try await user.send(
        .DELETE, Self.secrets + "?resourceVersion=\(revision)&resourceVersionMatch=Exact")
      #expect(!removal.text.contains(Self.first))
    }
  }

  @Test func recentlySupersededVersionsAreServed() async throws {
    try await run { admin, user, age in
      age.value = HistoryRestriction.horizonMilliseconds / 2
      let revision = try await write(admin, .POST, Self.secrets, object(Self.first))
      try await write(admin, .PUT, Self.secrets + "/db", object(Self.second))
      for path in try reads(of: revision) {
        #expect(try await outcome(user, path) == Self.first, "\(path)")
      }
    }
  }

  @Test func anOldRevisionIsServedWhileNoSecretHasChanged() async throws {
    try await run { admin, user, age in
      age.value = HistoryRestriction.horizonMilliseconds * 2
      let revision = try await write(admin, .POST, Self.secrets, object(Self.first))
      try await write(admin, .POST, "/api/v1/namespaces", ["metadata": ["name": "other"]])
      age.value = 0
      let list = "\(Self.secrets)?resourceVersion=\(revision)&resourceVersionMatch=Exact"
      #expect(try await outcome(user, list) == Self.first)
      let watch = try await user.open(.GET, "\(Self.secrets)?watch=1&resourceVersion=\(revision)")
      defer { watch.close() }
      try await write(admin, .DELETE, Self.secrets + "/db")
      #expect(try await watch.event()?.type == "DELETED")
    }
  }

  @Test func anEarlierNamespaceOfTheSameNameIsHidden() async throws {
    try await run { admin, user, _ in
      let revision = try await write(admin, .POST, Self.secrets, object(Self.first))
      try await write(admin, .DELETE, Self.secrets + "/db")
      try await write(admin, .DELETE, "/api/v1/namespaces/team")
      var namespace = try await admin.get("/api/v1/namespaces/team").json
      namespace["spec"] = ["finalizers": []]
      try await write(admin, .PUT, "/api/v1/namespaces/team/finalize", namespace)
      try await write(admin, .POST, "/api/v1/namespaces", ["metadata": ["name": "team"]])
      let later = try await write(admin, .POST, Self.secrets, object(Self.second))
      for path in try reads(of: revision) + reads(of: revision, collection: "/api/v1/secrets") {
        #expect(try await outcome(user, path) == "410", "\(path)")
        #expect(try await outcome(admin, path) == Self.first, "\(path)")
      }
      for path in try reads(of: later) {
        #expect(try await outcome(user, path) == Self.second, "\(path)")
      }
    }
  }

  @Test func otherResourcesKeepTheirHistory() async throws {
    try await run { admin, user, age in
      let configMaps = "/api/v1/namespaces/team/configmaps"
      age.value = HistoryRestriction.horizonMilliseconds * 2
      let revision = try await write(admin, .POST, configMaps, object(Self.first))
      try await write(admin, .DELETE, configMaps + "/db")
      for path in try reads(of: revision, collection: configMaps) {
        #expect(try await outcome(user, path) == Self.first, "\(path)")
      }
    }
  }
}
