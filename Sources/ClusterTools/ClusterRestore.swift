import ClusterConfiguration
import ControlPlane
import EventStore
import Foundation
import SecretEncryption

/// Replaces a stopped cluster by a new one, whose servers begin with the state of a backup or of
/// one replica's folder. What was there is renamed, never removed.
public struct ClusterRestore {
  public struct Report: Sendable {
    public var restore: StoreRestore
    /// The new folders.
    public var folders: [String]
    /// Where the old ones are now.
    public var kept: [String]
    /// For people: what could not be read, and who knows more.
    public var notes: [String]
  }

  public var configuration: ClusterConfiguration
  public var home: TaffrailHome

  public init(configuration: ClusterConfiguration, home: TaffrailHome) {
    self.configuration = configuration
    self.home = home
  }

  /// The new cluster's revisions begin beyond all that the source and the present folders know of:
  /// these may have gone on for long since the backup, or have been restored from it themselves.
  ///
  /// - Parameter source: a backup, or a replica's folder, which may be one of this cluster's own.
  /// - Throws: `BackupError`, `EncryptionError`, `HomeError`. A bad source, key or passphrase changes
  ///   nothing, and the old data stays in place until all new folders are complete.
  public func run(
    from source: String, at moment: StoreRestore.Moment, keys: RestoreKeys = RestoreKeys()
  ) throws -> Report {
    let servers = configuration.servers.map { (id: $0.id, folder: home.serverFolder($0.id)) }
    for server in servers where StoreRestore.isInUse(server.folder) {
      throw BackupError(
        "server \(server.id) is running on \(server.folder): stop the cluster first with "
          + "`taffrail down`")
    }
    let known = servers.compactMap { server in
      StoreRestore.knowledge(of: server.folder).map { (folder: server.folder, knowledge: $0) }
    }
    let restore = try StoreRestore(
      from: source, at: moment, clusterID: UInt64.random(in: 1 ... .max),
      beyond: known.map(\.knowledge.revision).max() ?? 0)
    let found = try keys.collect(
      for: restore, dataDirectories: (isFolder(source) ? [source] : []) + servers.map(\.folder))
    try home.prepare()
    let keptKeys = try PKIFiles.install(found.pki, in: home.pkiFolder)
    let files = FileManager.default
    for server in servers {
      let making = server.folder + ".restoring"
      try? files.removeItem(atPath: making)
      try restore.makeFolder(making, replicaID: UInt64(server.id))
      if !found.keyring.ids.isEmpty { try found.keyring.write(to: Keyring.file(in: making)) }
    }
    // From here on an interruption leaves a cluster that refuses to start, since its number is
    // not that of the old folders; a further restore then makes it whole.
    try home.replaceClusterIdentifier(by: restore.clusterID)
    var kept: [String] = []
    var places: [String: String] = [:]
    for server in servers {
      if files.fileExists(atPath: server.folder) {
        var number = 1
        while files.fileExists(atPath: "\(server.folder).before-restore-\(number)") { number += 1 }
        let old = "\(server.folder).before-restore-\(number)"
        try move(server.folder, to: old)
        kept.append(old)
        places[server.folder] = old
      }
      try move(server.folder + ".restoring", to: server.folder)
    }
    var notes = restore.notes
    if !keptKeys.isEmpty {
      notes.append(
        "\(home.pkiFolder) keeps its own \(keptKeys.joined(separator: ", ")), so credentials issued "
          + "by the backed-up cluster are not valid. To use the backup's keys, move that directory "
          + "away and restore again")
    }
    // Of several replicas the one that knows most is wanted. Backups are older by their nature.
    let best = known.filter { $0.knowledge.clusterID == restore.source.clusterID }
      .max { $0.knowledge.revision < $1.knowledge.revision }
    if let best, isFolder(source), best.knowledge.revision > restore.source.revision {
      let place = places[best.folder] ?? best.folder
      notes.append(
        "\(place) has newer data: revision \(best.knowledge.revision), while \(source) ends at "
          + "\(restore.source.revision). To include it, restore again with --from \(place)")
    }
    return Report(restore: restore, folders: servers.map(\.folder), kept: kept, notes: notes)
  }

  private func isFolder(_ path: String) -> Bool {
    var isFolder: ObjCBool = false
    return FileManager.default.fileExists(atPath: path, isDirectory: &isFolder)
      && isFolder.boolValue
  }

  private func move(_ from: String, to: String) throws {
    do { try FileManager.default.moveItem(atPath: from, toPath: to) } catch {
      throw BackupError("cannot rename \(from) to \(to): \(error.localizedDescription)")
    }
  }
}
