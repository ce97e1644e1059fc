import ChildProcesses
import ClusterConfiguration
import EtcdStore
import Foundation

/// The data directory of a server on etcd, locked while this value exists.
///
/// It holds no cluster data, only the Secret encryption keys and a record of the etcd in use. The
/// record keeps a server whose settings name the wrong store from serving an empty cluster.
public struct EtcdDirectory: Sendable {
  /// The content of `etcd.json`.
  public struct Record: Codable, Sendable {
    /// Has absolute paths.
    public var etcd: ServerSettings.Etcd
    public var clusterID: UInt64

    public init(etcd: ServerSettings.Etcd, clusterID: UInt64) {
      self.etcd = etcd
      self.clusterID = clusterID
    }

    public func write(in directory: String) throws {
      try AtomicFile.createFolder(directory)
      try JSONFile.write(self, to: EtcdDirectory.recordFile(in: directory))
    }
  }

  package let path: String
  private let lock: FileLock

  /// - Throws: If another server uses the directory, or it holds a replica of the built-in store.
  package init(locking path: String) throws {
    let replicaFiles = ["log", "projection.sqlite"].map { "\(path)/\($0)" }
    guard !replicaFiles.contains(where: FileManager.default.fileExists(atPath:)) else {
      throw HomeError(
        path: path,
        message: "holds a replica of the built-in store, but etcd servers are configured; move the "
          + "data with `taffrail backup` and `taffrail cluster restore`, or use another directory")
    }
    try AtomicFile.createFolder(path)
    guard let lock = try FileLock.attempt(path: "\(path)/lock") else {
      throw HomeError(
        path: path, message: "is in use by another server; stop it, or use another directory")
    }
    self.path = path
    self.lock = lock
  }

  /// Returns `nil` unless a server on etcd has used `directory`.
  public static func record(in directory: String) throws -> Record? {
    guard FileManager.default.fileExists(atPath: recordFile(in: directory)) else { return nil }
    return try JSONFile.read(Record.self, at: recordFile(in: directory))
  }

  package static func rejectForBuiltInStore(_ directory: String) throws {
    guard let record = try record(in: directory) else { return }
    throw HomeError(
      path: directory,
      message: "belongs to a cluster on etcd; pass --etcd-servers "
        + "\(record.etcd.servers.joined(separator: ",")), or move the data to the built-in store "
        + "with `taffrail backup` and `taffrail cluster restore`")
  }

  /// Returns an ID for a standalone server that is the same after a restart, and differs for a copy
  /// of its directory. It is above the IDs of `cluster.conf`.
  package static func standaloneID(directory: String, address: String) -> UInt64 {
    let machine = ["/etc/machine-id", "/proc/sys/kernel/hostname"].map {
      (try? AtomicFile.read($0)) ?? ""
    }
    // FNV-1a.
    let hash = (machine + [directory, address]).joined(separator: "\n").utf8
      .reduce(0xCBF2_9CE4_8422_2325 as UInt64) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    return 256 + hash % 999_999_744
  }

  private static func recordFile(in directory: String) -> String { "\(directory)/etcd.json" }
}
