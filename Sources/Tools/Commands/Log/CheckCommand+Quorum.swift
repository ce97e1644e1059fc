import ClusterConfiguration
import ClusterMessages
import ClusterTools
import KubernetesClient
import PastCluster

extension CheckCommand {
  /// Loads the state to check.
  ///
  /// An API server responds only with a quorum, but a replica on this machine can always be read.
  /// So the present state of such a replica needs a server's proof of a quorum. If the replica is
  /// behind that server, the state comes from the server.
  func load() async throws -> (state: PastState, contextNamespace: String, lacksQuorum: Bool) {
    func read(through server: KubeConfiguration? = nil) async throws -> (PastState, String) {
      // Certificates are in Secrets. Values that the caller may not read stay redacted.
      try await source.load(
        namespace: nil,
        showsSecrets: source.backup == nil || source.passphrase.passphraseFile != nil,
        scope: scope.namespace, through: server)
    }
    guard source.at == nil, source.backup == nil, source.log.data == nil,
      case .local(let configuration, let home) = try LogOptions.resolve(source.log.cluster),
      LogOptions.hasReplica(configuration, home)
    else {
      let (state, context) = try await read()
      return (state, context, false)
    }
    let clients = try ClusterClients(
      configuration: configuration, home: home, userAgent: "taffrail-check")
    defer { clients.shutDown() }
    let witness = await clients.quorumWitness()
    var (state, context) = try await read()
    if let witness, state.revision < witness.revision {
      (state, context) = try await read(
        through: clients.endpoint.configuration.connecting(to: witness.address))
    }
    return (state, context, witness == nil)
  }
}
