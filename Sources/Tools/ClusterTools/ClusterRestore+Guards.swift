import ClusterConfiguration
import EventStore
import Foundation

extension ClusterRestore {
  /// Throws if a server runs here, or a quorum responds elsewhere.
  public func requireNoLiveCluster(status: ClusterStatus?) throws {
    try requireStopped()
    try status?.requireNoQuorum(survivor: nil)
  }

  /// Throws unless the configuration and the data directory isolate a trial from the original.
  public func requireIsolation() throws {
    let settings = configuration.settings
    let changes: [(isNeeded: Bool, text: String)] = [
      (
        FileManager.default.fileExists(atPath: home.pkiFolder),
        "set TAFFRAIL_HOME to a new directory"
      ),
      (settings.controllers != ["none"], "set `controllers: none`"),
      (!configuration.nodes.isEmpty || configuration.hollowNodes > 0, "remove the nodes"),
      (settings.backups.s3.location != nil, "remove backups.s3.url"),
      (!settings.audit.webhookConfigFile.isEmpty, "remove audit.webhookConfigFile"),
    ]
    let needed = changes.filter(\.isNeeded).map(\.text)
    guard needed.isEmpty else {
      throw BackupError(
        "a trial must not reach the original cluster, so nothing was restored. With a copy of "
          + "\(configuration.path): \(needed.joined(separator: "; "))")
    }
  }

  /// Starts the search for writes that `source` lacks.
  public static func newerWrites(than source: String) throws -> NewerWrites {
    try NewerWrites(than: StoreRestore(from: source, at: .newest, clusterID: 1))
  }
}
