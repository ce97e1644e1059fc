import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import ComponentHealth
import EventStore
import Foundation
import JSONDocument
import Keyspace
import LogHistory
import MetricFamilies
import Raft
import SecretEncryption

/// The store of one server: a replica of the built-in store, or a client of etcd.
protocol ServerStore: Sendable {
  /// The store without encryption.
  var base: any EventStore { get }
  var clusterID: UInt64 { get }
  var memberID: UInt64 { get }
  var dataDirectory: String { get }

  /// Whether this server is the Raft leader, or the coordinator on etcd.
  func isLeader() async -> Bool
  /// Whether this server was removed from the cluster.
  func isLeaving() async -> Bool
  /// Returns the members that need the encryption keys; nil while the store is stopping.
  func keyHolders() async -> MemberView?
  /// Returns the servers of a cluster of hosts; nil while the store is stopping.
  ///
  /// - Parameter registered: The IDs in the cluster's server directory.
  func hostMembers(registered: Set<Int>) async -> HostMembers?
  /// Changes Raft's membership. Call it only if `hostMembers` reports one.
  func changeMembership(_ change: MembershipChange) async throws
  /// Responds to a `MemberRequest`.
  func respond(to body: [UInt8]) async -> (status: Int, body: JSONValue)
  /// Returns the API address of another server, if the store knows it.
  func apiAddress(of id: Int, configured: HostPort?) async -> HostPort?
  /// Publishes the address of this server's API, if the other servers learn it from the store.
  func advertise(_ address: HostPort) async

  /// Returns the storage of the history API.
  func history(secrets: EncryptingStore) -> any HistoryStore
  func status() async -> ServerStatus
  func metrics() async -> [MetricFamily]
  /// The maintenance tasks whose latest run failed, by name.
  var maintenanceFailures: [String: ComponentFailure] { get }

  /// The reason why backups cannot be incremental; nil if they can.
  var incrementalBackupError: BackupError? { get }
  /// The size of the data that a backup copies, in bytes.
  var backupBytes: UInt64 { get }
  /// Waits until a backup would contain `revision`; returns false after a timeout.
  func waitForBackup(toContain revision: Revision) async -> Bool
  /// Writes a backup. Blocks the thread.
  func write(_ backup: ClusterBackup, to file: String, base: Backup.Base?, scratch: String) throws

  func shutdown() async
}

extension ServerStatus {
  /// The identity of this process; see `process`.
  static let ownProcess: String =
    ProcessIdentity.running(pid: getpid())?.text.trimmingCharacters(in: .newlines) ?? ""

  private static let ownRestarts: ProcessRestarts? =
    ProcessInfo.processInfo.environment[ProcessRestarts.variable].flatMap(ProcessRestarts.init)

  /// Starts the status of the server in this process.
  init(id: UInt64, role: String) {
    self.init()
    self.id = Int64(clamping: id)
    pid = Int64(getpid())
    process = Self.ownProcess
    self.role = role
    restarts = Self.ownRestarts
  }
}
