import ChildProcesses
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
import StoreHistory

/// A server's replica of the built-in store.
struct ReplicaServerStore: ServerStore {
  /// The time that the projection gets to catch up with the log.
  private static let catchUpTimeout: Duration = .seconds(10)

  let replica: Replica

  var base: any EventStore { replica }
  var clusterID: UInt64 { replica.configuration.clusterID }
  var memberID: UInt64 { replica.configuration.id }
  var dataDirectory: String { replica.configuration.dataDirectory }
  private var database: String { "\(dataDirectory)/projection.sqlite" }

  func isLeader() async -> Bool { await replica.status()?.role == .leader }
  func isLeaving() async -> Bool { await replica.isLeaving() }

  func keyHolders() async -> MemberView? {
    guard let status = await replica.status() else { return nil }
    let membership = status.membership
    return MemberView(
      members: membership.members.filter { !membership.leaving.contains($0) },
      connected: Set(status.peers.filter(\.connected).map(\.id)), isLeader: status.role == .leader)
  }

  func hostMembers(registered: Set<Int>) async -> HostMembers? {
    guard let status = await replica.status() else { return nil }
    let peers = status.peers.filter { $0.isResponsive && $0.match > 0 && $0.snapshot == nil }
    return HostMembers(
      staying: status.membership.staying, leader: Int(status.leader),
      isLeader: status.role == .leader,
      responsive: Set((peers.map(\.id) + [status.id]).map { Int($0) }),
      membership: status.membership)
  }

  func changeMembership(_ change: MembershipChange) async throws {
    _ = try await replica.changeMembership(change)
  }

  func respond(to body: [UInt8]) async -> (status: Int, body: JSONValue) {
    await MemberRequest.answer(body, on: replica)
  }

  func apiAddress(of id: Int, configured: HostPort?) async -> HostPort? {
    await replica.status()?.membership.servers.contains { $0.id == id } == true ? configured : nil
  }

  /// Does nothing: the configuration has the addresses.
  func advertise(_ address: HostPort) async {}

  func history(secrets: EncryptingStore) -> any HistoryStore { ReplicaHistory(replica) }
  func status() async -> ServerStatus { await ServerStatus(of: replica) }
  func metrics() async -> [MetricFamily] { await ProcessUsage.read().families + replica.metrics() }

  var maintenanceFailures: [String: ComponentFailure] {
    replica.maintenanceErrors.mapValues {
      ComponentFailure(cause: $0, remedy: "check the disk of \(dataDirectory)")
    }
  }

  var incrementalBackupError: BackupError? { nil }

  var backupBytes: UInt64 {
    [database, database + "-wal"].reduce(0) { sum, path in
      var status = stat()
      return stat(path, &status) == 0 ? sum + UInt64(status.st_size) : sum
    }
  }

  func waitForBackup(toContain revision: Revision) async -> Bool {
    // The projection may be in a checkpoint, which takes several syncs.
    let syncs = Duration.milliseconds(6 * (await replica.status()?.syncMilliseconds ?? 0))
    return await OwnThread.value { [database] in
      let deadline = ContinuousClock.now + Self.catchUpTimeout + syncs
      while ((try? HistoryReader(path: database))?.newestRevision ?? 0) < revision {
        guard ContinuousClock.now < deadline else { return false }
        usleep(50_000)
      }
      return true
    }
  }

  func write(_ backup: ClusterBackup, to file: String, base: Backup.Base?, scratch: String) throws {
    _ = try backup.make(to: file, base: base, scratch: scratch)
  }

  func shutdown() async { await replica.shutdown() }
}
