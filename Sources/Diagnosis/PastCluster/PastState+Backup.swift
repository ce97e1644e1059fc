import EventStore
import Keyspace
import LogHistory
import SecretEncryption

extension PastState {
  /// Reads a backup, or the chain that an incremental backup ends. Its keys never reach the disk.
  ///
  /// - Parameter passphrase: Unseals the backup's keys. Without it, sealed Secrets are left out.
  /// - Throws: For a corrupt backup, a position outside it, a wrong passphrase, and a missing one
  ///   if `showsSecrets` is set.
  public init(
    backup file: String, at position: LogPosition, namespace: String?, passphrase: [UInt8]?,
    showsSecrets: Bool
  ) throws {
    let moment: StoreRestore.Moment =
      switch position {
      case .latest: .newest
      case .revision(let revision): .revision(revision)
      case .time(let time): .time(time)
      }
    let backup = try StoreRestore(from: file, at: moment, clusterID: 1)
    self.init(revision: backup.restored)
    (notes, isBackup) = (backup.notes, true)

    var keyring = Keyring()
    var isSealed = false
    if let newest = backup.attachments.last {
      isSealed = BackupKeys.isSealed(newest) && passphrase == nil && !showsSecrets
      if !isSealed { keyring = try BackupKeys(encoded: newest, passphrase: passphrase).keyring }
    }
    // Earlier backups of a chain have the keys that a rotation has destroyed since.
    for earlier in backup.attachments.dropLast() {
      guard let keys = try? BackupKeys(encoded: earlier, passphrase: passphrase) else { continue }
      keyring = keyring.union(keys.keyring)
    }

    for var entry in try backup.entries(prefix: Key("")) where !LoggedEvent.isInternal(entry.key) {
      guard let reference = ObjectReference(key: entry.key) else { continue }
      if let namespace, let own = reference.namespace, own != namespace { continue }
      let isSecret = entry.key.hasPrefix(SecretCipher.prefix)
      do {
        if isSecret {
          entry.value = try SecretCipher.decrypt(
            entry.value, key: entry.key, revision: entry.modRevision, keyring: keyring)
        }
        add(entry, redacts: isSecret && !showsSecrets)
      } catch {
        omit(
          entry.key,
          reason: isSealed ? "the backup's keys are sealed; pass --passphrase-file" : error.message)
      }
    }
    noteOmittedSecrets()
  }
}
