import EventStore
import Foundation
import JSONDocument
import Keyspace
import LogTools
import Logging

/// A real replica and its history, for one test.
struct TestHistory: Sendable {
  /// Sees one namespace, from a revision on.
  struct Tenant: HistoryAccess {
    var namespace: String
    var since: Revision = 0

    func firstVisibleRevision(of key: Key) -> Revision? {
      ObjectReference(key: key)?.namespace == namespace ? since : nil
    }
    func revealsSecret(_ key: Key, at revision: Revision) -> Bool { false }
    func revealsDefinition(_ name: String) -> Bool { false }
  }

  /// The time of revision 0; each revision is one second later.
  static let epoch: UInt64 = UInt64(Date().timeIntervalSince1970) * 1000

  let replica: Replica

  static func run<Value>(_ body: (TestHistory) async throws -> Value) async throws -> Value {
    let directory = NSTemporaryDirectory() + "history-\(UUID().uuidString)"
    defer { try? FileManager.default.removeItem(atPath: directory) }
    var logger = Logger(label: "test")
    logger.logLevel = .critical
    let replica = try await Replica.start(
      configuration: ReplicaConfiguration(clusterID: 1, id: 1, dataDirectory: directory),
      logger: logger)
    do {
      let value = try await body(TestHistory(replica: replica))
      await replica.shutdown()
      return value
    } catch {
      await replica.shutdown()
      throw error
    }
  }

  func source(
    _ access: any HistoryAccess = UnrestrictedAccess(showsSecrets: false),
    limits: HistoryQueries.Limits = HistoryQueries.Limits()
  ) -> any LogSource {
    StoreLogSource(store: ReplicaHistory(replica), access: access, limits: limits)
  }

  /// Commits one transaction that writes `value` to the keys, or deletes them if it is nil.
  @discardableResult
  func write(
    _ keys: String..., value: JSONValue? = [:], user: String = "alice", cause: Revision = 0,
    reason: String = "", agent: String = ""
  ) async throws -> Revision {
    let revision = replica.current().revision + 1
    _ = try await replica.commit(
      Transaction(
        mutations: keys.map { key in
          value.map { .put(key: Key(key), value: $0.serialized(), revisionOffset: nil) }
            ?? .delete(key: Key(key))
        },
        provenance: Provenance(
          user: user, agent: agent, verb: "update", cause: cause, reason: reason),
        timeMilliseconds: Self.epoch + revision * 1000))
    return revision
  }
}
