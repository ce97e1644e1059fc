import ChildProcesses
import ClusterBackups
import ClusterConfiguration
import EventStore
import Foundation

/// Backs up the replica of a running server without endangering its disk.
///
/// The database is copied below the data directory, because `TMPDIR` is often memory. Servers that
/// share a data directory take turns.
struct ReplicaBackup: Sendable {
  var store: any ServerStore
  var home: TaffrailHome

  private var scratch: String { "\(home.runFolder)/backup" }
  private var lockFile: String { "\(home.runFolder)/backup.lock" }

  /// Returns the free space that a backup requires: the copy of the database, the two temporary
  /// files of its `VACUUM`, and a reserve above the level at which the store rejects writes.
  static func requiredBytes(databaseBytes: UInt64, diskBytes: UInt64) -> UInt64 {
    3 * databaseBytes + min(max(diskBytes / 10, 2 << 20), 1 << 30)
  }

  /// Waits until the projection has every acknowledged write.
  ///
  /// - Returns: False if the server has no quorum or its projection does not catch up.
  func catchUp() async -> Bool {
    guard let revision = try? await store.base.barrier() else { return false }
    return await store.waitForBackup(toContain: revision)
  }

  /// Like `catchUp`, but throws.
  func requireUpToDate() async throws(BackupError) {
    guard await catchUp() else {
      throw BackupError("the replica is not up to date; check the cluster's quorum and this disk")
    }
  }

  /// Writes a full backup to `file`.
  func write(to file: String, passphrase: [UInt8]?) async throws {
    try await exclusively { try make(file, base: nil, passphrase: passphrase) }
  }

  /// Returns a backup as an open file without a name, whose space is freed when it is closed.
  ///
  /// - Parameter token: Kept alive until the work ends, even if the caller is cancelled.
  func open(base: Backup.Base?, retaining token: any Sendable) async throws
    -> (file: FileHandle, header: BackupHeader)
  {
    try await exclusively {
      defer { withExtendedLifetime(token) {} }
      let file = "\(scratch)/download\(Backup.suffix)"
      try make(file, base: base, passphrase: nil)
      return (
        try FileHandle(forReadingFrom: URL(fileURLWithPath: file)), try BackupHeader.read(file)
      )
    }
  }

  /// Removes the temporary files of a backup that a crash interrupted.
  func removeLeftovers() {
    guard FileManager.default.fileExists(atPath: scratch),
      let lock = try? FileLock.attempt(path: lockFile)
    else { return }
    withExtendedLifetime(lock) { _ = try? FileManager.default.removeItem(atPath: scratch) }
  }

  private func make(_ file: String, base: Backup.Base?, passphrase: [UInt8]?) throws {
    var disk = statvfs()
    if statvfs(scratch, &disk) == 0 {
      let free = UInt64(disk.f_bavail) * UInt64(disk.f_frsize)
      let required = Self.requiredBytes(
        databaseBytes: store.backupBytes,
        diskBytes: UInt64(disk.f_blocks) * UInt64(disk.f_frsize))
      guard free >= required else {
        throw BackupError(
          "a backup requires \(required >> 20) MiB of free space in \(home.path), which has "
            + "\(free >> 20) MiB; free some space")
      }
    }
    let backup = ClusterBackup(dataDirectory: store.dataDirectory, passphrase: passphrase)
    try store.write(backup, to: file, base: base, scratch: scratch)
  }

  /// Runs `body` on its own thread, with the lock and an empty scratch directory. A cancelled
  /// caller stops waiting, so that a long backup does not delay shutdown.
  private func exclusively<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value)
    async throws -> Value
  {
    let (results, continuation) = AsyncStream.makeStream(
      of: Result<Value, any Error>.self, bufferingPolicy: .bufferingNewest(1))
    OwnThread.run {
      let result = Result {
        try AtomicFile.createFolder(home.runFolder)
        let lock = try FileLock.wait(path: lockFile)
        defer { withExtendedLifetime(lock) {} }
        try? FileManager.default.removeItem(atPath: scratch)
        try AtomicFile.createFolder(scratch)
        defer { try? FileManager.default.removeItem(atPath: scratch) }
        return try body()
      }
      continuation.yield(result)
      continuation.finish()
    }
    for await result in results { return try result.get() }
    throw CancellationError()
  }
}
