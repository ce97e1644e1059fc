import ChildProcesses
import EventStore
import S3Client

/// A follower's check that it could continue the leader's stream.
struct StandbyCheck {
  private let configuration: BackupShipper.Configuration
  /// Kept, because its derivation is slow by design.
  private var derived: (passphrase: [UInt8], cipher: StreamCipher)?

  init(configuration: BackupShipper.Configuration) { self.configuration = configuration }

  /// Throws if a file is unusable, the bucket denies access, or the passphrase is not that of the
  /// stream's newest full backup. An outage of the bucket is left to the leader to report.
  mutating func run(stream id: StreamID?) async throws {
    let (passphrase, bucket) = (
      try await configuration.passphrase(), try await configuration.bucket()
    )
    guard let id else { return }
    do {
      guard let full = try await BackupStream(bucket: bucket, id: id).fullBackups().last else {
        return
      }
      let stream = EncryptedStream(bucket: bucket, cipher: try await cipher(passphrase, id))
      if try await stream.canOpen(full) { return }
    } catch let error as S3Error where error.isTransient { return }
    throw BackupError(
      "the passphrase in \(configuration.passphraseFile) does not open the newest full backup of "
        + "stream \(id); every server must have the same one")
  }

  private mutating func cipher(_ passphrase: [UInt8], _ id: StreamID) async throws -> StreamCipher {
    if let derived, derived.passphrase == passphrase, derived.cipher.stream == id {
      return derived.cipher
    }
    let cipher = try await OwnThread.value { [cost = configuration.cost] in
      try StreamCipher(passphrase: passphrase, stream: id, cost: cost)
    }
    derived = (passphrase, cipher)
    return cipher
  }
}
