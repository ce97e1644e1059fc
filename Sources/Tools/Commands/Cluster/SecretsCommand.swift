import ArgumentParser
import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import ClusterTools
import ControlPlane
import Foundation
import KubernetesClient
import LogTools
import SecretEncryption

struct SecretsCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "secrets", abstract: "Inspect and rotate the keys that encrypt Secrets at rest.",
    discussion: ClusterTarget.discussion,
    subcommands: [Status.self, Rotate.self])

  /// The running cluster or standalone server to connect to.
  struct Target: ParsableArguments {
    @OptionGroup var cluster: ClusterTarget
    @Option(help: "Data directory of a running standalone server, instead of --config.")
    var data: String?

    func validate() throws {
      guard data == nil || !cluster.namesKubeconfig else {
        throw ValidationError("--data cannot be combined with --kubeconfig or --context")
      }
    }

    func connect(waitSeconds: Int) async throws -> SecretRotation {
      if let data {
        let server = try KubeConfiguration.load(path: "\(data)/kubeconfig")
        return try SecretRotation(servers: [server], waitSeconds: waitSeconds)
      }
      switch try cluster.resolve() {
      case .remote(let kubeconfig):
        return try SecretRotation(servers: [kubeconfig], waitSeconds: waitSeconds)
      case .local(let configuration, let home):
        guard home.exists else {
          throw HomeError(
            path: home.path, message: "holds no cluster; start one with `taffrail up`")
        }
        let kubeconfig = try KubeConfiguration.load(path: home.kubeconfig)
        let clients = try ClusterClients(
          configuration: configuration, home: home, userAgent: "taffrail-secrets")
        defer { clients.shutDown() }
        let foreign = await clients.foreignServers()
        let own = configuration.servers.filter { !foreign.contains($0.id) }
        return try SecretRotation(
          servers: own.map { kubeconfig.connecting(to: $0.apiAddress) },
          waitSeconds: waitSeconds)
      }
    }
  }

  struct Status: AsyncParsableCommand {
    enum Format: String, ExpressibleByArgument, CaseIterable { case text, json }

    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Show the keys, the servers that hold them, and how Secrets are stored.")

    @OptionGroup var target: Target
    @Option(name: .shortAndLong, help: "Output format.")
    var output: Format = .text

    func run() async throws {
      let rotation = try await target.connect(waitSeconds: 5)
      defer { rotation.shutDown() }
      let status = try await rotation.status()
      guard output == .text else { return print(String(decoding: status.json, as: UTF8.self)) }
      func list(_ keys: [KeyID]) -> String { keys.isEmpty ? "-" : keys.joined(separator: ",") }
      let secrets =
        "\(status.currentSecrets) under the active key, \(status.outdatedSecrets) under a retired "
        + "key, \(status.plaintextSecrets) in plaintext"
      let summary = [
        ["Active key:", status.activeKey ?? "none until every server supports encryption"],
        ["Pending key:", status.pendingKey ?? "-"], ["Retired keys:", list(status.retiredKeys)],
        ["Secrets:", secrets],
      ]
      print(ColumnText.render(header: nil, rows: summary))
      let members = status.members.map { member in
        [
          String(member.id), member.supportsEncryption ? "yes" : "not reported",
          list(member.missingKeys), list(member.undeletedKeys),
        ]
      }
      let header = ["SERVER", "SUPPORTED", "MISSING KEYS", "KEYS TO DELETE"]
      print(ColumnText.render(header: header, rows: members), terminator: "")
    }
  }

  struct Rotate: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Re-encrypt all live Secrets under a new key.",
      discussion: """
        The new key is used only after every server has stored it, so all servers must be \
        running. An interrupted rotation is safe; run the command again to complete it.

        Plaintext that an older build wrote stays in the log. To purge it, follow "Purging \
        plaintext" in Docs/operate/secrets.md. This discards all history.
        """)

    @OptionGroup var target: Target
    @Flag(help: "Then destroy all older keys. Earlier Secret versions become unreadable.")
    var destroyOld: Bool = false
    @Flag(help: "Delete the Secrets whose key no server has. Use only if that key is lost.")
    var deleteUnreadable: Bool = false
    @Option(help: "Seconds to wait for each step that needs all servers.")
    var wait: Int = 30

    func validate() throws {
      guard (1...86_400).contains(wait) else {
        throw ValidationError("--wait must be between 1 and 86400 seconds")
      }
    }

    func run() async throws {
      let rotation = try await target.connect(waitSeconds: wait)
      defer { rotation.shutDown() }
      try await rotation.rotate(destroyOld: destroyOld, deleteUnreadable: deleteUnreadable) {
        print($0)
        fflush(nil)
      }
    }
  }
}
