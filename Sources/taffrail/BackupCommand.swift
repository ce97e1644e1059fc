import ArgumentParser
import ClusterTools
import EventStore
import Foundation
import LogTools
import SecretEncryption

/// The passphrase that seals the keys in a backup.
struct PassphraseOptions: ParsableArguments {
  @Option(help: "File holding the passphrase that seals the backup's keys.")
  var passphraseFile: String?

  func read() throws -> [UInt8]? { try passphraseFile.map { try BackupKeys.passphrase(file: $0) } }
}

struct BackupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Back up the cluster's state, history and keys, and verify backups.",
    discussion: """
      `taffrail backup FILE` writes a consistent snapshot of a running or stopped cluster. \
      `taffrail cluster restore --from FILE` restores it.
      """,
    subcommands: [Make.self, Verify.self], defaultSubcommand: Make.self)

  struct Make: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Write a backup.",
      discussion: """
        If the target is a directory or ends in /, the file is named after its revision. Keep an \
        incremental backup (--since) in the same directory as its base.

        A backup includes the Secret encryption keys, the CAs and the service account keys. \
        Without --passphrase-file, anyone who can read it has full access to the cluster.
        """)

    @OptionGroup var log: LogOptions
    @OptionGroup var passphrase: PassphraseOptions
    @Option(help: "Base backup; write only the changes made after it.")
    var since: String?
    @Argument(help: "Output file or directory.")
    var target: String

    func run() async throws {
      let passphrase = try self.passphrase.read()
      // Waits until all that was written before is in the folder that is read.
      let source = try await log.open()
      let newest = source.revisions.upperBound
      let made = try ClusterBackup(dataDirectory: source.folder, passphrase: passphrase)
        .make(to: target, since: since)
      for note in made.notes { print("note: \(note)") }
      if made.header.revision < newest {
        print(
          "note: revision \(newest) is in the server's log, but not yet in its database, so the "
            + "backup lacks it; check whether the server's disk is full")
      }
      let content =
        made.header.isIncremental
        ? "changes after revision \(made.header.since), up to \(made.header.revision)"
        : "full state at revision \(made.header.revision)"
      print("\(made.file): \(content)")
      if passphrase == nil {
        let warning =
          "warning: the backup holds the cluster's keys unsealed; seal them with --passphrase-file\n"
        FileHandle.standardError.write(Data(warning.utf8))
      }
    }
  }

  struct Verify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Verify a backup's checksums and state hash.",
      discussion: """
        Also verifies the bases of an incremental backup and, with --passphrase-file, that the \
        passphrase opens its keys. Exits with 1 on failure.
        """)

    @OptionGroup var passphrase: PassphraseOptions
    @Argument(help: "The backup file.")
    var file: String

    func run() async throws {
      let passphrase = try self.passphrase.read()
      var keys: [UInt8]?
      let headers = try Backup.verify(file) { keys = $0 }
      let isUnopened = passphrase == nil && keys.map(BackupKeys.isSealed) == true
      if let keys, !isUnopened { _ = try BackupKeys(encoded: keys, passphrase: passphrase) }
      for header in headers {
        let kind = header.isIncremental ? "since revision \(header.since)" : "full"
        print(
          "good: revision \(header.revision), \(kind), cluster "
            + "\(String(header.clusterID, radix: 16)), \(header.byteCount) bytes")
      }
      if isUnopened { print("note: the keys are sealed; pass --passphrase-file to check them too") }
    }
  }
}
