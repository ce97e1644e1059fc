import APIServer
import ClusterConfiguration
import Foundation
import Keyspace
import LogHistory
import Logging

/// The real API server on loopback over a past state; read-only unless it serves a fork.
///
/// Each run has its own CA and client certificate in a private temporary directory, so the
/// credential opens nothing else and no other credential opens this server.
public struct PastServer: Sendable {
  /// The path of the kubeconfig. `stop` removes it.
  public let kubeconfig: String
  public let url: String

  package let api: APIServer
  private let directory: String

  /// - Parameters:
  ///   - namespace: The default namespace of the kubeconfig's context.
  ///   - redactionAdvice: The next step for a client that asks for redacted Secret values.
  public static func start(
    _ state: PastState, namespace: String, redactionAdvice: String, logger: Logger
  ) async throws -> PastServer {
    try await start(
      state, store: FrozenStore(entries: state.entries, revision: state.revision),
      name: "taffrail-past", namespace: namespace, redactionAdvice: redactionAdvice, logger: logger
    ) { _ in }
  }

  /// - Parameters:
  ///   - name: The prefix of the directory and of the kubeconfig's context.
  ///   - configure: Changes the API server's configuration last.
  package static func start(
    _ state: PastState, store: any EventStore, name: String, namespace: String,
    redactionAdvice: String, logger: Logger, configure: (inout APIServerConfiguration) -> Void
  ) async throws -> PastServer {
    let directory = try PrivateDirectory.create(name)
    var started: APIServer?
    do {
      let pki = try StandalonePKI.ensure(directory: "\(directory)/pki", hosts: [])
      var configuration = APIServerConfiguration(
        addresses: [.init(host: "127.0.0.1", port: 0)], certificatePath: pki.api.certificate,
        keyPath: pki.api.key, clientCAPath: pki.authority, serviceAccountKeyPath: "")
      configuration.offline = OfflineMode(
        label: "revision \(state.revision)", redactedNamespaces: state.redactedNamespaces,
        redactionAdvice: redactionAdvice)
      configure(&configuration)
      let api = try await APIServer.start(
        configuration: configuration, store: store, clusterStatus: { [:] }, logger: logger)
      started = api
      await api.waitUntilReady()
      let server = PastServer(
        kubeconfig: "\(directory)/kubeconfig", url: api.boundAddresses.first?.url ?? "", api: api,
        directory: directory)
      var kubeconfig = try pki.kubeconfig(server: server.url)
      // The name tells a shell prompt apart from the live cluster's.
      kubeconfig.cluster = "\(name)-\(state.revision)"
      kubeconfig.user = kubeconfig.cluster
      kubeconfig.namespace = namespace
      try kubeconfig.write(to: server.kubeconfig)
      return server
    } catch {
      await started?.shutdown()
      try? FileManager.default.removeItem(atPath: directory)
      throw error
    }
  }

  /// Removes the credentials and stops serving.
  public func stop() async {
    try? FileManager.default.removeItem(atPath: directory)
    await api.shutdown()
  }
}
