import ClusterConfiguration
import ClusterMessages
import EventStore
import Foundation
import Keyspace
import SecretEncryption

/// The store's part of `taffrail cluster recover`: continues a cluster from one replica.
public enum QuorumRecovery {
  /// Describes what a recovery from the replica of server `id` keeps and may lose, one line each.
  ///
  /// - Throws: If the servers that respond can form a quorum, so that no recovery is needed.
  public static func plan(survivor id: Int, directory: String, status: ClusterStatus) throws
    -> [String]
  {
    try status.requireNoQuorum(survivor: id)
    var lines = ["Server \(id) becomes the only voter, with its objects and history."]
    let newest = (try? FolderHistory.open(directory))?.reader
    let written = (try? newest?.lastWriteTime()) ?? 0
    if let successor = status.replicas.first(where: { $0.foreignEpoch ?? 0 > written }) {
      throw BackupError(
        "the cluster was already recovered or restored at \(successor.address), so nothing was "
          + "changed; this server rejoins it when its service runs")
    }
    if let newest {
      let time = (try? newest.event(at: newest.newestRevision))?.timeMilliseconds
      let date = time.map { Date(timeIntervalSince1970: Double($0) / 1000).formatted(.iso8601) }
      lines.append(
        "Its newest revision is \(newest.newestRevision)\(date.map { ", written at \($0)" } ?? "")."
      )
    }
    lines.append("Later writes that only other servers acknowledged will be lost:")
    let others = status.replicas.filter { $0.id != id }
    for replica in others {
      var state =
        replica.foreignEpoch == nil
        ? "does not respond, so its revision is unknown" : "belongs to another cluster now"
      if let revision = replica.answer?.revision {
        let ahead = revision - Int64(clamping: newest?.newestRevision ?? 0)
        state =
          ahead > 0
          ? "has \(ahead) more revisions; run this command there to keep them" : "has none"
      }
      lines.append("  server \(replica.id) at \(replica.address) \(state)")
    }
    if others.isEmpty {
      lines[lines.count - 1] = "Entries that its log has lost cannot be recovered."
    }
    return lines
  }

  /// Creates the only replica of a new cluster in `target` from the stopped replica in `source`.
  ///
  /// - Parameter notes: Receives a line for each part of the source that could not be read.
  public static func rebuild(
    _ source: String, into target: String, serverID: Int, notes: (String) -> Void
  ) throws -> ClusterIdentity {
    guard !StoreRestore.isInUse(source) else {
      throw BackupError("a server is still running on \(source); stop it and repeat the command")
    }
    let restore = try prepare(source)
    restore.notes.forEach(notes)
    try restore.makeFolder(target, replicaID: UInt64(serverID))
    // All keys, because the history needs retired ones too.
    let keyring = try Keyring(file: Keyring.file(in: source))
    if !keyring.ids.isEmpty { try keyring.write(to: Keyring.file(in: target)) }
    return ClusterIdentity(id: restore.clusterID, epoch: restore.epoch)
  }

  static func prepare(_ source: String) throws -> StoreRestore {
    try StoreRestore(
      from: source, at: .newest, clusterID: .random(in: 1 ... .max), succession: .recovery)
  }
}

extension ClusterStatus {
  /// Throws if the voters that respond, with the survivor, are a quorum.
  func requireNoQuorum(survivor: Int?) throws {
    let (voters, present) = self.voters
    if present.count > voters.count / 2 {
      throw BackupError(
        "a quorum responds (\(present.count) of \(voters.count) voters), so nothing was changed. "
          + "Remove a lost server with `taffrail cluster remove ID`; a server of a cluster that was "
          + "already recovered rejoins when its service runs")
    }
    if let survivor, voters.contains(survivor), !present.isEmpty, !present.contains(survivor),
      present.count + 1 > voters.count / 2
    {
      throw BackupError(
        "this server and those that respond are a quorum, so nothing was changed. Start its "
          + "service; if it cannot start, run this command on server \(present[0])")
    }
  }
}

extension ClusterRestore {
  /// Returns the server of a stopped `cluster.conf` cluster whose replica has the newest revision.
  ///
  /// - Throws: If a quorum responds, a server is running, or no replica is readable.
  public func survivor(status: ClusterStatus) throws -> (id: Int, directory: String) {
    try status.requireNoQuorum(survivor: nil)
    try requireStopped()
    let known = servers.compactMap { server in
      StoreRestore.knowledge(of: server.folder).map { (server, $0.revision) }
    }
    guard let best = known.max(by: { $0.1 < $1.1 })?.0 else {
      throw BackupError(
        "no server has a readable replica; use `taffrail cluster restore --from BACKUP`")
    }
    return (best.id, best.folder)
  }

  /// Gives every server in `cluster.conf` a copy of the replica in `source`, with its history.
  public func recover(from source: String) throws -> Report {
    try requireStopped()
    let keyring = try servers.reduce(Keyring()) {
      $0.union(try Keyring(file: Keyring.file(in: $1.folder)))
    }
    return try installReplicas(
      Prepared(
        source: source, restore: try QuorumRecovery.prepare(source),
        keys: BackupKeys(keyring: keyring, pki: [:]), known: []))
  }
}
