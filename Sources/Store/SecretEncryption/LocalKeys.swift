import ChildProcesses
import Foundation
import Synchronization

/// The keys of one server. A key is usable in memory only after it is durable in the key file.
final class LocalKeys: Sendable {
  let file: String
  /// A second copy, which is written with the key file and makes up for its loss.
  private let spareFile: String?
  private let memory: Mutex<Keyring>
  /// Serializes file updates without blocking readers during `fsync`.
  private let fileLock: Mutex<Void> = Mutex(())

  /// Loads the key file. The caller holds the data directory's lock.
  init(dataDirectory: String, spareFile: String? = nil) throws(EncryptionError) {
    let file = Keyring.file(in: dataDirectory)
    let stored = try Keyring(file: file)
    let spare = spareFile.flatMap { try? Keyring(file: $0) } ?? Keyring()
    let keyring = stored.union(spare)
    // A full disk does not keep the server from starting; the next update repeats these writes.
    if keyring != stored { try? keyring.write(to: file) }
    if let spareFile, keyring != spare { try? keyring.write(to: spareFile) }
    self.spareFile = spareFile
    self.file = file
    memory = Mutex(keyring)
    chmod(file, 0o600)
    // An interrupted write must not leave a copy of a key that is destroyed later.
    for name in (try? FileManager.default.contentsOfDirectory(atPath: dataDirectory)) ?? []
    where name.hasPrefix(Keyring.fileName + ".") && name.hasSuffix(".tmp") {
      unlink("\(dataDirectory)/\(name)")
    }
  }

  var keyring: Keyring { memory.withLock { $0 } }

  /// Changes the keys in the file and in memory. Also loads keys that an operator added to the
  /// file, and rewrites keys that the file lost.
  func update(adding added: Keyring = Keyring(), removing removed: Set<KeyID> = [])
    async throws(EncryptionError)
  {
    try await OwnThread.value { [self] () throws(EncryptionError) in
      try fileLock.withLock { (_) throws(EncryptionError) in
        let stored = try Keyring(file: file)
        let updated = stored.union(keyring).union(added).filter { !removed.contains($0) }
        if updated != stored { try updated.write(to: file) }
        if let spareFile, (try? Keyring(file: spareFile)) != updated {
          try updated.write(to: spareFile)
        }
        memory.withLock { $0 = updated }
      }
    }
  }
}
