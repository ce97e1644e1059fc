import ArgumentParser
import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import ClusterTools
import ControlPlane
import EtcdStore
import EventStore
import Foundation
import KubernetesClient
import LogTools
import SecretEncryption

/// The passphrase that seals the keys in a backup.
struct PassphraseOptions: ParsableArguments {
  @Option(help: "File holding the passphrase that seals the backup's keys.")
  var passphraseFile: String?

  func read() throws -> [UInt8]? { try passphraseFile.map { try Passphrase.read(file: $0) } }
}

struct BackupCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "backup",
    abstract: "Back up the cluster's state, history and keys, and list or verify backups.",
    discussion: """
      `taffrail backup FILE` writes a consistent snapshot of a running or stopped cluster. \
      `taffrail init --restore FILE` restores it on a host, and `taffrail cluster restore --from \
      FILE` in a local cluster.
      """,
    subcommands: [Make.self, List.self, Verify.self], defaultSubcommand: Make.self)

  struct Make: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "make", abstract: "Write a backup.",
      discussion: """
        If the target is a directory or ends in /, the file is named after its revision. Keep an \
        incremental backup (--since) in the same directory as its base.

        A backup includes the Secret encryption keys, the CAs and the service account keys. \
        Without --passphrase-file, anyone who can read it has full access to the cluster.

        With a kubeconfig, the backup is downloaded from a running server; otherwise it is read \
        from a data directory on this machine, or from the etcd that the directory names. A backup \
        from etcd has no history. \(ClusterTarget.discussion)
        """)

    @OptionGroup var cluster: ClusterTarget
    @Option(help: "A server's data directory. The server need not be running.")
    var data: String?
    @OptionGroup var passphrase: PassphraseOptions
    @Option(help: "Base backup; write only the changes made after it.")
    var since: String?
    @Argument(help: "Output file or directory. Write a name such as `restore` as ./restore.")
    var target: String

    func validate() throws {
      guard data == nil || !cluster.namesKubeconfig else {
        throw ValidationError("--data cannot be combined with --kubeconfig or --context")
      }
      guard !target.hasPrefix(S3Settings.Location.scheme) else {
        throw ValidationError("the target must be a local path; for a bucket, set backups.s3.url")
      }
      try SubcommandWords.reject(target, of: BackupCommand.self)
    }

    /// Returns the backup and the newest revision that existed when it began.
    private func make(passphrase: [UInt8]?) async throws -> (made: Backup.Made, newest: UInt64) {
      if let since { try ReadDenial.check([since]) }
      let source: BackupReplica
      if let data {
        try ReadDenial.check(data: data)
        if let made = try await makeFromEtcd([data], passphrase: passphrase) { return (made, 0) }
        source = try await BackupReplica.caughtUp(directory: data)
      } else {
        switch try cluster.resolve() {
        case .local(let configuration, let home):
          let folders = configuration.servers.map { home.serverFolder($0.id) }
          if let made = try await makeFromEtcd(folders, passphrase: passphrase) { return (made, 0) }
          source = try await BackupReplica.caughtUp(configuration, home)
        case .remote(let kubeconfig):
          let clients = try await ClusterClients(
            kubeconfig: kubeconfig, userAgent: "taffrail-backup")
          defer { clients.shutDown() }
          let newest = await clients.status().replicas.compactMap { $0.answer?.revision }.max()
          let made = try await BackupDownload(target: target)
            .run(from: clients.endpoint, since: since, passphrase: passphrase)
          return (made, UInt64(clamping: newest ?? 0))
        }
      }
      let backup = ClusterBackup(dataDirectory: source.directory, passphrase: passphrase)
      let made = try backup.make(to: target, since: since)
      guard !source.mustBeCurrent || made.header.revision >= source.newest else {
        throw BackupError(
          "\(made.file) ends at revision \(made.header.revision), but the cluster is at "
            + "\(source.newest); check `taffrail status` for lag or a full disk, or back "
            + "up another server")
      }
      return (made, source.newest)
    }

    /// Reads the state from etcd and the keys from the first directory that has all of them.
    /// Returns nil if no directory belongs to a server on etcd.
    private func makeFromEtcd(_ directories: [String], passphrase: [UInt8]?) async throws
      -> Backup.Made?
    {
      var failure: (any Error)?
      var state: StoredCluster.State?
      for directory in directories {
        guard let record = try EtcdDirectory.record(in: directory) else { continue }
        guard since == nil else { throw ClusterBackup.incrementalOnEtcd }
        if state == nil { state = try await StoredCluster(EtcdConfiguration(record.etcd)).state() }
        do {
          let backup = ClusterBackup(dataDirectory: directory, passphrase: passphrase)
          return try state.map { try backup.make(to: target, of: $0) }
        } catch { failure = error }
      }
      if let failure { throw failure }
      return nil
    }

    func run() async throws {
      let passphrase = try self.passphrase.read()
      let (made, newest) = try await make(passphrase: passphrase)
      for note in made.notes { print("note: \(note)") }
      if made.header.revision < newest {
        print(
          "note: revision \(newest) is not yet in the server's database, so the backup lacks it; "
            + "check `taffrail status` for lag or a full disk")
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
}
