import ChildProcesses
import Foundation
import Synchronization

/// The keys of one server. A key is usable in memory only after it is durable in the key file.
final class LocalKeys: Sendable {
  let file: String
  private let memory: Mutex<Keyring>
  /// Serializes file updates without blocking readers during `fsync`.
  private let fileLock: Mutex<Void> = Mutex(())

  /// Loads the key file. The caller holds the data directory's lock.
  init(dataDirectory: String) throws(EncryptionError) {
    let file = Keyring.file(in: dataDirectory)
    let keyring = try Keyring(file: file)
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
        memory.withLock { $0 = updated }
      }
    }
  }
}
