import ArgumentParser
import ClusterConfiguration
import ClusterTools
import Foundation
import HostAgent

extension ClusterCommand {
  struct Recover: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Continue the cluster from this server after a permanent loss of quorum.",
      discussion: """
        Run it on the surviving server host with the newest revision. The server becomes the only \
        voter and keeps its objects, history, host records and volumes. The command first shows \
        what may be lost and asks, and it changes nothing while a quorum responds.

        The cluster gets a new ID and higher revisions, so clients relist. Workers and returning \
        servers rejoin by themselves, unless their old cluster has had a quorum since. The \
        previous replica is renamed, not deleted.

        With a cluster.conf, stop the cluster first; every server then gets a copy of the replica \
        with the newest revision.
        """)

    @OptionGroup var options: ConfigurationOptions
    @Flag(name: .shortAndLong, help: "Accept the possible loss of writes without asking.")
    var yes: Bool = false

    func run() async throws {
      try options.checkLocalDirectories()
      let hostHome = TaffrailHome.host()
      let isHost =
        options.existingPath == nil
        || options.config == nil && FileManager.default.fileExists(atPath: hostHome.hostFile)
          && (try? options.loadLocal().home) == hostHome
      if isHost { return try await recoverHost(hostHome) }
      let (found, home) = try options.loadLocal()
      guard let configuration = found as? ClusterConfiguration else {
        return try await recoverHost(home)
      }
      let restore = ClusterRestore(configuration: configuration, home: home)
      let survivor = try restore.survivor(status: try await status(configuration, home))
      print("Every server gets a copy of \(survivor.directory), with its objects and history.")
      print("Later writes that only lost replicas had will be lost.")
      await showBucket(newerThan: survivor.directory, configuration, home)
      if !yes { try Confirmation.require("Recover the cluster?") }
      let report = try restore.recover(from: survivor.directory)
      for note in report.notes { print("note: \(note)") }
      for directory in report.kept { print("kept: \(directory)") }
      print("recovered revision \(report.restore.restored); start the cluster with `taffrail up`")
    }

    private func recoverHost(_ home: TaffrailHome) async throws {
      let host = try HostRecovery(home: home) { ClusterView(replicaDirectory: $0) }
      let id = host.serverID
      func plan() async throws -> [String] {
        try QuorumRecovery.plan(
          survivor: id, directory: home.serverFolder(id),
          status: try await status(host.configuration, home))
          + (try await host.lossOfNewerHistory())
      }
      for line in try await plan() { print(line) }
      await showBucket(newerThan: home.serverFolder(id), host.configuration, home)
      fflush(nil)
      if !yes {
        try Confirmation.require("Recover the cluster?")
        // The other servers may have come back while the question was open.
        _ = try await plan()
      }
      try await host.run { source, target in
        try QuorumRecovery.rebuild(source, into: target, serverID: id) { print("note: \($0)") }
      }
      print(
        "Hosts that know this server's address rejoin by themselves; on any other, repeat `taffrail "
          + "join`. For a host that is gone for good, run `kubectl delete node NAME`.")
    }

    private func showBucket(
      newerThan replica: String, _ configuration: any ClusterDescription, _ home: TaffrailHome
    ) async {
      let s3 = configuration.settings.backups.s3.resolved(in: home)
      guard let location = s3.location else { return }
      guard var newer = try? NewerWrites(thanReplica: replica) else {
        return print("warning: \(replica) cannot be compared with \(location), which may be newer")
      }
      await newer.addBucket(s3)
      for line in newer.unchecked { print("warning: \(line)") }
      guard !newer.sources.isEmpty else { return }
      print(
        "The bucket has writes that this replica lacks. To keep those of a stream instead of this "
          + "replica's, restore \(location) with --s3-stream:")
      for line in newer.sources { print("  \(line)") }
    }

    private func status(_ configuration: any ClusterDescription, _ home: TaffrailHome) async throws
      -> ClusterStatus
    {
      guard !configuration.settings.etcd.isEnabled else {
        throw ClusterAccessError(
          "this cluster runs on etcd, whose quorum Taffrail does not manage; recover the etcd cluster"
        )
      }
      let clients = try ClusterClients(
        configuration: configuration, home: home, userAgent: "taffrail-cluster")
      defer { clients.shutDown() }
      return await clients.status()
    }
  }
}
