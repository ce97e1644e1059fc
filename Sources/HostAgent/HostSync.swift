import ClusterConfiguration
import HostEnrollment
import LocalCluster

/// Keeps a running host current: the proxy's servers, `cluster.json` and a worker's certificates.
final class HostSync {
  private static let intervalMilliseconds: Int = 2_000
  /// The interval of the first attempts, while the host's own server starts.
  private static let startupIntervalMilliseconds: Int = 250
  private static let startupAttempts: Int = 40

  private let configured: ConfiguredHost
  private let proxy: EndpointProxy
  private let client: EnrollmentClient
  private let log: @Sendable (String) -> Void
  private var view: ClusterView
  private var configuration: ClusterConfiguration
  private var backends: [HostPort] = []
  private var healthChecks: Task<Void, any Error>?
  private var member: String?

  init(
    _ configured: ConfiguredHost, proxy: EndpointProxy, log: @escaping @Sendable (String) -> Void
  ) {
    self.configured = configured
    self.proxy = proxy
    self.log = log
    client = configured.client(timeoutSeconds: 3)
    view = configured.view
    configuration = configured.configuration
  }

  /// Syncs until the task is cancelled. Without a reachable server, the cached view stays in use.
  func run() async {
    followServers()
    defer { healthChecks?.cancel() }
    var startupAttempts = Self.startupAttempts
    var lastError: Int?
    while !Task.isCancelled {
      do {
        try await sync()
        if lastError != nil { log("in sync with the cluster again") }
        (startupAttempts, lastError) = (0, nil)
      } catch {
        let code = (error as? EnrollmentError)?.code ?? 0
        if startupAttempts > 0 {
          startupAttempts -= 1
        } else if code != lastError, !Task.isCancelled {
          log("cannot sync with the cluster; retrying: \(error)")
          lastError = code
        }
      }
      let pause = startupAttempts > 0 ? Self.startupIntervalMilliseconds : Self.intervalMilliseconds
      try? await Task.sleep(for: .milliseconds(pause))
    }
  }

  private func sync() async throws {
    let (host, home) = (configured.host, configured.home)
    let credentials = NodeCredentials(host: host, home: home)
    let isDue =
      host.serverID == nil
      && credentials.needsRenewal(lifetimeSeconds: configuration.certificateLifetimeSeconds)
    let response = try await client.send(
      configured.request(.sync, keys: isDue ? credentials.ensureKeys() : nil), retrySeconds: 0)
    if let certificates = response.certificates {
      try credentials.install(certificates, cluster: configuration.name)
      log("renewed the node's certificates")
    }
    if let state = response.member, state != member, !configuration.settings.etcd.isEnabled {
      member = state
      log(
        state == "voter" || state == "learner"
          ? "this host's server is a \(state)"
          : "this host's server was removed from the cluster; run `taffrail reset`")
    }
    guard response.view != view, !response.view.servers.isEmpty else { return }
    configuration = try ClusterConfiguration(host: host, view: response.view, home: home)
    followServers()
    try JSONFile.write(response.view, to: home.clusterViewFile)
    if response.view.settings != view.settings, host.serverID != nil {
      log("the cluster settings changed; restart the service to apply them to this server")
    }
    view = response.view
  }

  private func followServers() {
    let latest = configuration.servers.map(\.apiAddress)
    guard latest != backends else { return }
    backends = latest
    log("API servers: \(latest.map(\.description).joined(separator: ", "))")
    client.follow(latest)
    proxy.update(backends: latest)
    healthChecks?.cancel()
    healthChecks = Task { [proxy, log] in try await proxy.checkServers(changed: log) }
  }
}
