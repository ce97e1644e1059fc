import ArgumentParser
import ClusterConfiguration
import ClusterTools
import EventStore
import Foundation
import SecretEncryption

extension BackupCommand {
  struct Verify: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Check that a backup restores.",
      discussion: """
        Selects a state as a restore does, and runs its checks: checksums, the bases of an \
        incremental backup, the keys of every Secret, and the settings. It changes nothing. Without \
        the passphrase of sealed keys, it checks only the checksums and reports `intact`, not \
        `good`. Exits with 1 on failure.

        It also takes the flags with which `init --restore` overrides settings, such as --set, \
        --config and --service-range.
        """)

    @OptionGroup var restore: RestoreOptions
    @OptionGroup(visibility: .hidden) var cluster: NewClusterOptions
    @Argument(help: "The backup file, s3://BUCKET/PREFIX or a server's data directory.")
    var file: String

    func run() async throws {
      var isDirectory: ObjCBool = false
      _ = FileManager.default.fileExists(atPath: file, isDirectory: &isDirectory)
      guard !file.hasPrefix(S3Settings.Location.scheme), !isDirectory.boolValue else {
        return print("good: \(try await rehearse().extent)")
      }
      try ReadDenial.check([file])
      var keys: [UInt8]?
      let headers = try Backup.verify(file) { keys = $0 }
      let isUnopened =
        restore.passphrase.passphraseFile == nil && keys.map(BackupKeys.isSealed) == true
      // A restore could not do without the passphrase, so neither can the check of its flags.
      let restored = isUnopened && restore.isEmpty ? nil : try await rehearse()
      for header in headers {
        let kind = header.isIncremental ? "since revision \(header.since)" : "full"
        print(
          "\(restored == nil ? "intact" : "good"): revision \(header.revision), \(kind), cluster "
            + "\(String(header.clusterID, radix: 16)), \(header.byteCount) bytes")
      }
      if let restored, restore.at != nil { print("good: \(restored.extent)") }
      if restored == nil {
        print("note: the keys are sealed; pass --passphrase-file to check that the backup restores")
      }
    }

    private func rehearse() async throws -> HostRestore {
      let backup = try await restore.withSource(file, defaults: cluster.bucket(), mode: nil) {
        try HostRestore(from: $0, at: $1, keys: $2, margin: restore.revisionMargin)
      }
      let requested: ClusterSettings
      do { requested = try cluster.settings(restoring: backup) } catch let error as ValidationError
      {
        throw BackupError("the settings are invalid: \(error)")
      }
      // The backup of a cluster.conf cluster has no settings; its restore takes that file's.
      if backup.isFromHosts || !cluster.keepsRanges { try backup.checkRanges(of: requested) }
      try await requested.settings.etcd.requireUnused()
      return backup
    }
  }
}
