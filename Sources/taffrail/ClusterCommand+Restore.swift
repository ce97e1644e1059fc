import ArgumentParser
import ClusterTools
import EventStore
import Foundation
import LogTools

extension ClusterCommand {
  struct Restore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      abstract: "Restore the cluster from a backup or from one server's data directory.",
      discussion: """
        Stop the cluster first. Every server in cluster.conf gets a new data directory, and the \
        old ones are renamed. The restored cluster has a new ID, so old replicas cannot join it, \
        and higher revisions, so clients relist. After a permanent loss of quorum, restore --from \
        the data directory of a surviving server.

        CAs and service account keys from the backup are installed if the pki directory has none. \
        If a Secret's encryption key is missing, the command fails and changes nothing.
        """)

    @OptionGroup var options: ConfigurationOptions
    @Option(help: "A backup file or a server's data directory.")
    var from: String
    @Option(help: "Revision or time to restore: 214, 10m or an RFC 3339 time.")
    var at: String?
    @OptionGroup var passphrase: PassphraseOptions
    @Option(help: "A secret-keys file with encryption keys that the source lacks.")
    var keys: String?

    func validate() throws { _ = try moment() }

    func run() async throws {
      let (configuration, home) = try options.load()
      let report = try ClusterRestore(configuration: configuration, home: home)
        .run(
          from: from, at: try moment(),
          keys: RestoreKeys(passphrase: try passphrase.read(), keyFile: keys))
      for note in report.notes { print("note: \(note)") }
      for folder in report.kept { print("kept: \(folder)") }
      print(
        "restored revision \(report.restore.restored), \(report.restore.keyCount) objects, into "
          + "\(report.folders.count) data directories; the new cluster begins with revision "
          + "\(report.restore.revision). Start it with `taffrail up`")
    }

    private func moment() throws -> StoreRestore.Moment {
      guard let at else { return .newest }
      if let revision = UInt64(at) { return .revision(revision) }
      return .time(try Position.time(at, option: "--at"))
    }
  }
}
