import Keyspace
import MetricFamilies
import Synchronization

/// The state of one server's store, and of the etcd member that it uses.
public struct EtcdStatus: Sendable {
  public var endpoint: String
  /// Whether the latest linearizable read succeeded.
  public var isConnected: Bool
  /// Empty until the member has responded.
  public var version: String
  public var databaseBytes: Int64
  public var usedBytes: Int64
  /// The member's alarms and other errors.
  public var errors: [String]
  public var revision: Revision
  public var oldestRevision: Revision
  public var keyCount: Int
  public var stateBytes: Int
}

extension EtcdStore {
  /// The fields that describe etcd are up to ten seconds old.
  public var status: EtcdStatus {
    let etcd = etcdStatus.withLock { $0 } ?? Etcdserverpb_StatusResponse()
    let (revision, count, bytes) = state.withLock {
      ($0.published, $0.cache.state.count, $0.cache.state.bytes)
    }
    return EtcdStatus(
      endpoint: prefix.client.endpoint, isConnected: !barriers.withLock { $0.hasFailed },
      version: etcd.version, databaseBytes: etcd.dbSize,
      usedBytes: etcd.dbSizeInUse, errors: etcd.errors, revision: revision,
      oldestRevision: max(hub.oldestAllowed, history.knownOldestRevision), keyCount: count,
      stateBytes: bytes)
  }

  /// The calls that this server needs and etcd denies. Reads, writes and history work without them.
  public var missingPrivileges: [EtcdPrivilege] {
    let denied = prefix.client.denied.withLock { $0 }
    return EtcdPrivilege.allCases.filter(denied.contains)
  }

  public var metrics: [MetricFamily] {
    let status = status
    func gauge(_ name: String, _ help: String, _ value: some BinaryInteger) -> MetricFamily {
      MetricFamily("taffrail_etcd_\(name)", .gauge, help, value: value)
    }
    return [
      gauge("revision", "Revision of this server's cache.", status.revision),
      gauge("oldest_revision", "Oldest readable revision.", status.oldestRevision),
      gauge("database_bytes", "Size of etcd's database file.", status.databaseBytes),
      gauge("database_used_bytes", "Part of etcd's database that is in use.", status.usedBytes),
      gauge("errors", "Alarms and errors that the etcd member reports.", status.errors.count),
      gauge("pending_writes", "Writes in flight.", pendingCommits.load(ordering: .relaxed)),
      MetricFamily(
        "taffrail_etcd_failovers_total", .counter, "Connections to etcd that were replaced.",
        value: prefix.client.failovers.load(ordering: .relaxed)),
      MetricFamily(
        "taffrail_etcd_reloads_total", .counter, "Full reads after the watch could not resume.",
        value: reloads.load(ordering: .relaxed)),
    ]
  }
}
