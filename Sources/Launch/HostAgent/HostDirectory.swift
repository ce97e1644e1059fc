import ChildProcesses
import ClusterConfiguration
import Foundation
import HostEnrollment
import Supervision

/// Exclusive access to a host's data directory during `init`, `join` and `reset`.
///
/// A setup writes a marker first and `host.json` last, so an interrupted one is recognized and
/// discarded. Only entries that Taffrail creates are ever deleted; volumes, backups, retired
/// replicas, registry settings and other files stay.
struct HostDirectory {
  /// Exists from the start of a setup until `host.json` is written.
  private static let marker: String = ".incomplete"
  /// Exists if Taffrail created the directory itself.
  private static let createdMarker: String = ".created"
  private static let lockName: String = ".setup.lock"
  private static let ownNames: Set<String> = [
    "host.json", "cluster.json", "cluster-id", "kubeconfig", "pki", "logs", "run", ".lock",
    SpareFiles.directoryName, MachineRecord.fileName, HostStanding.markerName,
    TaffrailHome.staleMarkerName, TaffrailHome.rivalFileName,
  ]

  let home: TaffrailHome
  private let lock: FileLock

  /// Creates the directory if necessary, and locks it.
  init(locking home: TaffrailHome) throws {
    self.home = home
    if !FileManager.default.fileExists(atPath: home.path) {
      try AtomicFile.createFolder(home.path)
      try AtomicFile.write("", to: "\(home.path)/\(Self.createdMarker)", mode: 0o600)
    }
    guard let lock = try FileLock.attempt(path: "\(home.path)/\(Self.lockName)") else {
      throw HomeError(
        path: home.path, message: "is in use by another init, join or reset; wait for it to end")
    }
    self.lock = lock
  }

  /// Whether `home` holds a host, even a damaged one, or an interrupted setup.
  static func isUsed(_ home: TaffrailHome) -> Bool {
    let spare = "\(home.path)/\(SpareFiles.directoryName)"
    return [
      home.hostFile, home.clusterViewFile, home.hostSecretFile, spare, "\(home.path)/\(marker)",
    ]
    .contains(where: FileManager.default.fileExists(atPath:))
  }

  /// Whether a setup was completed in `home` and no reset has begun. Files may have been lost since.
  static func holdsHost(_ home: TaffrailHome) -> Bool {
    FileManager.default.fileExists(atPath: home.hostFile)
      || isUsed(home) && !FileManager.default.fileExists(atPath: "\(home.path)/\(marker)")
  }

  /// Removes the marker of a setup that was interrupted after its last write, which would
  /// otherwise discard the host if it ever lost `host.json`.
  static func confirmSetup(_ home: TaffrailHome) { unlink("\(home.path)/\(marker)") }

  /// Throws unless a setup may start in `home`, which has no `host.json`. Changes nothing.
  static func checkAvailable(_ home: TaffrailHome) throws {
    var existing = home.path
    while access(existing, F_OK) != 0, existing != "/" {
      existing = (existing as NSString).deletingLastPathComponent
    }
    guard access(existing, W_OK) == 0 else {
      throw HomeError(
        path: home.path,
        message: "is not writable; run this command as root, or set TAFFRAIL_HOME to another "
          + "directory")
    }
    guard !isUsed(home), let entry = ownEntries(in: home).first(where: { $0 != ".lock" }) else {
      return
    }
    throw HomeError(
      path: home.path,
      message: "already contains \(entry.debugDescription), which belongs to `taffrail up` or "
        + "another program; set TAFFRAIL_HOME to another directory")
  }

  /// Starts a setup, discarding the files of an interrupted one.
  ///
  /// - Returns: The host secret. That of an interrupted join is kept, because a server may have
  ///   reserved the host's name for it.
  func beginSetup() throws -> String {
    guard !Self.holdsHost(home) else {
      throw HomeError(path: home.path, message: "was configured meanwhile; repeat the command")
    }
    try AtomicFile.write("", to: path(Self.marker), mode: 0o600)
    let isKept = SpareFiles(home: home).isIntact("pki/host-secret")
    let secret = try (isKept ? AtomicFile.read(home.hostSecretFile) : nil) ?? Secrets.generate()
    try removeOwnEntries()
    for folder in [home.pkiFolder, home.logsFolder, home.runFolder] {
      try AtomicFile.createFolder(folder)
    }
    try AtomicFile.write(secret, to: home.hostSecretFile, mode: 0o600)
    return secret
  }

  /// Completes a setup, or changes a host whose processes are stopped.
  ///
  /// - Returns: The new paths of replicas that the host no longer runs.
  @discardableResult
  func commit(_ host: HostConfiguration, view: ClusterView, clusterID: UInt64? = nil) throws
    -> [String]
  {
    let retired = try HostData(home: home).replicaIDs.filter { $0 != host.serverID }.map {
      try HostData(home: home).retire(replica: $0, before: "rejoin")
    }
    if let clusterID, !home.exists { try home.replaceClusterIdentifier(by: clusterID) }
    try JSONFile.write(view, to: home.clusterViewFile)
    try JSONFile.write(host, to: home.hostFile)
    // Last, so that an interrupted move to another cluster is repeated.
    if let clusterID { try home.replaceClusterIdentifier(by: clusterID) }
    try MachineRecord(of: .current, host: host).write(in: home)
    unlink(home.staleMarkerFile)
    HostStanding.setDisowned(false, home: home)
    Self.confirmSetup(home)
    SpareFiles(home: home).save()
    return retired
  }

  /// Removes everything that Taffrail created.
  ///
  /// - Returns: The names of the entries that remain.
  @discardableResult
  func remove() throws -> [String] {
    // Without `host.json` the rest counts as an interrupted setup, which the next command discards.
    try? AtomicFile.write("", to: path(Self.marker), mode: 0o600)
    unlink(home.hostFile)
    try removeOwnEntries()
    // These go only if no volume is left.
    for name in ["node/kubelet/volumes", "node/kubelet/plugins", "node/kubelet", "node"] {
      rmdir(path(name))
    }
    let wasCreated = unlink(path(Self.createdMarker)) == 0
    unlink(path(Self.marker))
    unlink(path(Self.lockName))
    withExtendedLifetime(lock) {}
    if wasCreated { rmdir(home.path) }
    return ((try? FileManager.default.contentsOfDirectory(atPath: home.path)) ?? []).sorted()
  }

  /// Throws if anything is mounted below an entry that `remove` deletes: the deletion would reach
  /// into the mounted files.
  private func checkUnmounted(_ entries: [String]) throws {
    let real = URL(fileURLWithPath: home.path).resolvingSymlinksInPath().path
    let table = (try? String(contentsOfFile: "/proc/self/mounts", encoding: .utf8)) ?? ""
    for line in table.split(separator: "\n") {
      let fields = line.split(separator: " ")
      guard fields.count >= 2 else { continue }
      let point = fields[1].replacingOccurrences(of: "\\040", with: " ")
      if entries.contains(where: { (point + "/").hasPrefix("\(real)/\($0)/") }) {
        throw OperationError("\(point) is still mounted; unmount it and repeat the command")
      }
    }
  }

  private func removeOwnEntries() throws {
    let entries = Self.ownEntries(in: home)
    try checkUnmounted(entries)
    for entry in entries {
      do {
        try FileManager.default.removeItem(atPath: path(entry))
      } catch {
        throw HomeError(
          path: path(entry), message: "cannot be removed: \(error.localizedDescription)")
      }
    }
  }

  private static func ownEntries(in home: TaffrailHome) -> [String] {
    ((try? FileManager.default.contentsOfDirectory(atPath: home.path)) ?? []).sorted().filter {
      entry in
      let isTemporary = entry.hasSuffix(".tmp") && ownNames.contains { entry.hasPrefix($0 + ".") }
      let isReplica = entry.wholeMatch(of: /server-\d+(\.restoring)?/) != nil
      return ownNames.contains(entry) || isTemporary || isReplica
    }
  }

  private func path(_ name: String) -> String { "\(home.path)/\(name)" }
}
