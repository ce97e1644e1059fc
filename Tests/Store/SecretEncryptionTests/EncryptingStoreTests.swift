import EventStore
import Foundation
import Keyspace
import Logging
import Synchronization
import TestSupport
import Testing

@testable import SecretEncryption

/// A real replica that can run a hook between a write's encryption and its commit.
private final class HookedStore: Keyspace.EventStore {
  let replica: Replica
  let beforeCommit: Mutex<(@Sendable () async throws -> Void)?> = Mutex(nil)

  init(_ replica: Replica) { self.replica = replica }

  func commit(_ transaction: Transaction) async throws(StoreError) -> TransactionResult {
    if transaction.provenance.user == "tester", let hook = beforeCommit.withLock({ $0.take() }) {
      do { try await hook() } catch { Issue.record(error) }
    }
    return try await replica.commit(transaction)
  }

  func current() -> any KeyspaceReader { replica.current() }
  func barrier() async throws(StoreError) -> Revision { try await replica.barrier() }
  var oldestWatchRevision: Revision { replica.oldestWatchRevision }

  func history(at revision: Revision) async throws(StoreError) -> any KeyspaceReader {
    try await replica.history(at: revision)
  }

  func watch(prefix: Key, after revision: Revision, sink: any WatchSink) throws(StoreError)
    -> any WatchHandle
  {
    try replica.watch(prefix: prefix, after: revision, sink: sink)
  }
}

private final class StreamSink: WatchSink {
  let channel = AsyncThrowingStream<Event, any Error>.makeStream(
    bufferingPolicy: .bufferingOldest(100))

  func receive(_ events: [Event], upTo revision: Revision) {
    for event in events { channel.continuation.yield(event) }
  }

  func end(_ error: StoreError) { channel.continuation.finish(throwing: error) }
}

@Suite struct EncryptingStoreTests {
  private static let key: Key = Key("secrets/demo/a")

  private static func put(
    _ text: String, key: Key = EncryptingStoreTests.key, requestID: UInt64 = 0
  ) -> Transaction {
    Transaction(
      mutations: [.put(key: key, value: Array(text.utf8), revisionOffset: nil)],
      provenance: Provenance(user: "tester", verb: "update"), requestID: requestID,
      timeMilliseconds: UInt64(Date().timeIntervalSince1970 * 1_000))
  }

  /// - Parameter hasOlderMember: Adds data and a second member that never reports.
  private func withServer(
    hasOlderMember: Bool = false, _ body: (HookedStore, KeyCoordinator) async throws -> Void
  ) async throws {
    let directory = NSTemporaryDirectory() + "taffrail-secrets-" + UUID().uuidString
    defer { try? FileManager.default.removeItem(atPath: directory) }
    var logger = Logger(label: "test")
    logger.logLevel = .critical
    let replica = try await Replica.start(
      configuration: ReplicaConfiguration(clusterID: 1, id: 1, dataDirectory: directory),
      logger: logger)
    let base = HookedStore(replica)
    if hasOlderMember { _ = try await replica.commit(Self.put("older")) }
    let coordinator = try KeyCoordinator(
      store: base, dataDirectory: directory, clusterID: 1, member: 1, logger: logger
    ) { MemberView(members: hasOlderMember ? [1, 2] : [1], connected: [], isLeader: true) }
    await coordinator.start()
    do { try await body(base, coordinator) } catch { Issue.record(error) }
    await coordinator.stop()
    await replica.shutdown()
  }

  /// Repeats a step after a conflict, as the client does, until `isDone`.
  private static func perform(
    _ request: RotationRequest, on coordinator: KeyCoordinator,
    until isDone: (EncryptionStatus) -> Bool = { _ in true }
  ) async throws {
    try await eventually {
      do {
        return isDone(try await coordinator.perform(request))
      } catch StoreError.unavailable {
        return false
      }
    }
  }

  private static func rotateAndDestroy(_ coordinator: KeyCoordinator) async throws {
    try await perform(.begin, on: coordinator)
    try await perform(.status, on: coordinator) { $0.pendingKey == nil }
    try await perform(.reencrypt, on: coordinator) { $0.outdatedSecrets == 0 }
    try await perform(.destroyRetired, on: coordinator) { $0.retiredKeys.isEmpty }
    try await perform(.status, on: coordinator) { $0.members[0].undeletedKeys.isEmpty }
  }

  @Test func onlySecretsAreEncryptedAndEveryReadDecrypts() async throws {
    try await withServer { base, coordinator in
      let store = coordinator.store
      let start = store.current().revision
      let other = Key("secrets.example.com/demo/a")
      for write in [Self.put("one"), Self.put("two"), Self.put("clear", key: other)] {
        _ = try await store.commit(write)
      }
      #expect(SecretCipher.keyID(of: base.current().get(Self.key)?.value ?? []) != nil)
      #expect(base.current().get(other)?.value == Array("clear".utf8))
      let two = Array("two".utf8)
      #expect(store.current().get(Self.key)?.value == two)
      for prefix in ["", "s", "secrets/", "secrets/demo/"] {
        #expect(store.current().entries(prefix: Key(prefix)).last?.value == two)
      }
      #expect(try await store.history(at: start + 1).get(Self.key)?.value == Array("one".utf8))
      let sink = StreamSink()
      let watch = try store.watch(prefix: Self.key, after: start + 1, sink: sink)
      defer { watch.cancel() }
      let event = try await sink.channel.stream.first { _ in true }
      #expect(event?.value == two && event?.previous?.value == Array("one".utf8))
    }
  }

  @Test func writesStayPlaintextWhileAMemberHasNotReported() async throws {
    try await withServer(hasOlderMember: true) { base, coordinator in
      try await Self.perform(.status, on: coordinator) { $0.members[0].supportsEncryption }
      _ = try await coordinator.store.commit(Self.put("mixed"))
      #expect(base.current().get(Self.key)?.value == Array("mixed".utf8))
      #expect(base.current().get(ClusterFeatures.requiredKey) == nil)
      await #expect(throws: StoreError.self) { try await coordinator.perform(.begin) }
    }
  }

  @Test func aWriteOvertakenByARotationUsesTheNewKeyAndCommitsOnce() async throws {
    try await withServer { base, coordinator in
      base.beforeCommit.withLock { $0 = { try await Self.rotateAndDestroy(coordinator) } }
      let write = Self.put("late", requestID: 77)
      let result = try await coordinator.store.commit(write)
      #expect(coordinator.store.current().get(Self.key)?.value == Array("late".utf8))
      #expect(try await coordinator.store.commit(write) == result)
    }
  }

  @Test func historyUnderADestroyedKeyIsErased() async throws {
    try await withServer { _, coordinator in
      let store = coordinator.store
      let start = store.current().revision
      _ = try await store.commit(Self.put("one"))
      try await Self.rotateAndDestroy(coordinator)
      #expect(store.current().get(Self.key)?.value == Array("one".utf8))
      let old = try await store.history(at: start + 1).get(Self.key)?.value ?? []
      #expect(UnreadableValue(value: old)?.cause == .erased)
      let sink = StreamSink()
      let watch = try store.watch(prefix: SecretCipher.prefix, after: start, sink: sink)
      defer { watch.cancel() }
      await #expect(throws: StoreError.compacted(oldest: start + 1)) {
        try await sink.channel.stream.first { _ in true }
      }
    }
  }

  @Test func keysAreNotDestroyedWhileALiveSecretNeedsThem() async throws {
    try await withServer { _, coordinator in
      _ = try await coordinator.store.commit(Self.put("one"))
      try await Self.perform(.begin, on: coordinator)
      try await Self.perform(.status, on: coordinator) { $0.pendingKey == nil }
      let status = try await coordinator.perform(.destroyRetired)
      #expect(status.retiredKeys.count == 1 && status.outdatedSecrets == 1)
    }
  }
}
