import ArgumentParser
import ClusterConfiguration
import ClusterTools
import ControlPlane
import Foundation
import HostAgent
import HostEnrollment
import Supervision

struct JoinCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "join",
    abstract: "Add this host to a cluster, as a worker or a server.",
    discussion: """
      Verifies the server's CA against the token, writes keys and configuration to TAFFRAIL_HOME \
      (default: /var/lib/taffrail), starts taffrail.service and waits until the node is Ready.

      On a host that has already joined, it keeps all data: it repairs lost files, applies a new \
      --address, --node-external-ip, --san or port, and moves the host to a restored or recovered \
      cluster. It then says if it needs a token.

      A clone, or a host that the cluster has removed, joins under a new --name. A disk that has \
      moved to another machine keeps its name, once the old machine is off. Volumes are kept.
      """)

  @Argument(help: "URL of any server: https://HOST:6443 or 'https://[IPV6]:6443'.")
  var url: String
  @OptionGroup var tokens: TokenOptions
  @Option(
    help: ArgumentHelp(
      "Time to wait for a server that is not up yet, such as 10m.", valueName: "duration"))
  var wait: String = "0s"
  @Flag(help: "Also run a server: store replica, API server, controllers and scheduler.")
  var server: Bool = false
  @Flag(
    name: .shortAndLong, help: "Join without asking, although that gives up writes."
  )
  var yes: Bool = false
  @OptionGroup var host: HostArguments
  @OptionGroup var node: NodeArguments

  func run() async throws {
    guard let address = HostJoin.server(parsing: url) else {
      throw ValidationError(
        "\(url.debugDescription) is not a URL such as https://192.0.2.1:6443 or "
          + "https://[2001:db8::1]:6443")
    }
    let hasJoined = FileManager.default.fileExists(atPath: try TaffrailHome.readableHost().hostFile)
    let token = hasJoined && !tokens.isGiven ? nil : try tokens.joining(asServer: server)
    guard server || host.san.isEmpty else { throw ValidationError("--san requires --server") }
    var join = HostJoin(
      home: .host(), options: HostOptions(host, node), server: address, token: token,
      isServer: server)
    join.waitSeconds = try TokenOptions.seconds(wait, flag: "--wait") ?? 0
    try await join.run(
      lastWrite: { LocalReplica(path: $0)?.lastWrite },
      confirm: { if !yes { try Confirmation.require($0) } })
    guard server, let joined = try? HostFiles(home: .host()) else { return }
    for error in joined.settings.accessFileErrors(in: .host()) { print("warning: \(error)") }
  }
}

struct RunCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "run",
    abstract: "Run this host in the foreground, until SIGTERM.",
    discussion: """
      Supervises the host's server, containerd and kubelet, and proxies 127.0.0.1:6443 to the live \
      API servers. taffrail.service runs this command. Containers keep running when it stops.

      On SIGPWR, or on SIGTERM while systemd shuts the host down, it stops the pods first.
      """)

  @OptionGroup var logFormat: LogFormatOptions
  @Flag(help: ArgumentHelp("Print the systemd unit of the package.", visibility: .hidden))
  var printUnit: Bool = false

  func run() async throws {
    guard !printUnit else {
      let unit = try SystemService.unit(
        executable: SystemService.packagedExecutable, home: TaffrailHome.defaultHostPath)
      return print(unit, terminator: "")
    }
    logFormat.apply()
    let stop = await Signals.listen(for: [SIGTERM, SIGINT, SIGPWR])
    try await HostRun.run(
      home: .readableHost(), storedView: { ClusterView(replicaDirectory: $0) },
      lastWrite: { LocalReplica(path: $0)?.lastWrite },
      log: logFormat.lines(of: "taffrail.host"),
      waitForStop: { await StopReason.of(signal: stop.value) })
  }
}

struct ResetCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "reset",
    abstract: "Remove this host from its cluster, keeping its volumes.",
    discussion: """
      Removes the host's server and node from the cluster, stops the service and all containers, \
      and removes the network configuration and the files that `init` or `join` created. Volumes \
      and backups are kept. Safe to repeat.

      A replica is deleted once the cluster has removed its server. For the last server, the \
      command asks first. If the cluster cannot remove the server, it changes nothing.

      On a clone, it removes nothing from the cluster, and keeps the replica unless you pass --yes.
      """)

  @Flag(name: .shortAndLong, help: "Agree to delete a replica that is or may be the last one.")
  var yes: Bool = false
  @Flag(
    help: "Reset a server even if its cluster would lose quorum. Without --yes, keeps its replica.")
  var force: Bool = false
  @Flag(
    help: """
      Also delete the local-path volumes on this host, with all application data in them, and the \
      files that drivers keep in the kubelet's plugins directory.
      """)
  var deleteVolumes: Bool = false

  func run() async throws {
    try await HostReset(home: .readableHost()).run(
      ResetPolicy(yes: yes, force: force, deletesVolumes: deleteVolumes),
      confirm: Confirmation.require)
  }
}
