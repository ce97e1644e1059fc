import APIServer
import ChildProcesses
import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import ControllerManager
import EventStore
import Foundation
import KubernetesCore
import Logging
import SecretEncryption
import UserText

/// One replica and an API server from flags alone, without a cluster.conf, with controllers and
/// scheduler where wanted: for trying things out and for tests.
public struct StandaloneServer: Sendable {
  /// Holds the store, the keys and, once the server answers, `kubeconfig`.
  public var dataDirectory: String
  public var host: String
  /// 0 picks a free one.
  public var port: Int
  public var settings: ServerSettings
  public var anonymousAuth: Bool
  /// One range, or one of each family separated by a comma.
  public var serviceRange: String
  /// The ranges from which Nodes get `spec.podCIDRs`; nil: they get none.
  public var podRanges: IPRanges?
  public var logger: Logger
  public var build: BuildVersion = BuildVersion()
  /// Changes the API server's configuration last. No kubeconfig is written if it replaces the
  /// serving certificate or the client CA.
  public var configure: @Sendable (inout APIServerConfiguration) -> Void = { _ in }

  public init(
    dataDirectory: String, host: String = "127.0.0.1", port: Int = 0,
    disabledAdmissionPlugins: Set<String> = [], allowPrivileged: Bool = true,
    anonymousAuth: Bool = false, serviceRange: String = "10.96.0.0/16",
    reconcilers: Set<String> = [],
    certificateLifetimeSeconds: Int = RenewalPolicy.defaultLifetimeSeconds, logger: Logger
  ) {
    self.dataDirectory = dataDirectory
    self.host = host
    self.port = port
    settings = ServerSettings()
    settings.disabledAdmissionPlugins = disabledAdmissionPlugins.sorted()
    settings.allowPrivileged = allowPrivileged
    self.anonymousAuth = anonymousAuth
    self.serviceRange = serviceRange
    settings.controllers = reconcilers.sorted()
    settings.certificateLifetimeSeconds = certificateLifetimeSeconds
    self.logger = logger
  }

  /// What may run beside the API server: the controllers and the scheduler.
  public static var allReconcilers: [String] { ServerSettings.reconcilerNames }

  /// What runs.
  public struct Running: Sendable {
    public var api: APIServer
    public var keys: StandalonePKI
    /// The path of the administrator's kubeconfig.
    public var kubeconfig: String
    let store: any ServerStore
    let encryption: KeyCoordinator
    let renewing: Task<Void, Never>
    let operating: Task<Void, Never>
    let reconcilers: Task<Void, Never>

    public func shutdown() async {
      operating.cancel()
      renewing.cancel()
      await renewing.value
      reconcilers.cancel()
      await reconcilers.value
      await api.shutdown()
      await encryption.stop()
      await store.shutdown()
    }
  }

  /// Starts, and writes `kubeconfig` once the server is ready.
  ///
  /// - Throws: what keeps it from starting, as a sentence that says what to do.
  public func start() async throws -> Running {
    for warning in settings.warnings { logger.warning("\(warning)") }
    try FileManager.default.createDirectory(
      atPath: dataDirectory, withIntermediateDirectories: true)
    let keys = try StandalonePKI.ensure(
      directory: "\(dataDirectory)/pki", hosts: [host] + settings.customDomainNames,
      lifetimeSeconds: settings.certificateLifetimeSeconds)
    let renewer = CertificateRenewer(reporting: keys.certificates, logger: logger)
    let configuration = apiConfiguration(keys: keys)
    if configuration.serviceAccountKeyPath == keys.serviceAccountKeys.path {
      keys.serviceAccountKeys.completeInBackground(logger: logger)
    }
    let servesOwnCertificate = configuration.certificatePath == keys.api.certificate
    // The issuer of another certificate is unknown; clients can trust the certificate itself.
    let rootCertificate =
      try AtomicFile.read(servesOwnCertificate ? keys.authority : configuration.certificatePath)
      ?? ""
    var replicaConfiguration = ReplicaConfiguration(
      clusterID: 1, id: 1, dataDirectory: "\(dataDirectory)/store",
      // There is no follower to send entries to.
      logMemoryBytes: 4 << 20)
    replicaConfiguration.apply(settings)
    let home = TaffrailHome(path: dataDirectory)
    let store = try await startStore(
      replicaConfiguration,
      memberID: EtcdDirectory.standaloneID(directory: home.path, address: "\(host):\(port)"),
      settings: settings, home: home, logger: logger)
    var startedEncryption: KeyCoordinator?
    do {
      let encryption = try await KeyCoordinator.start(on: store, logger: logger)
      startedEncryption = encryption
      let operations = ServerOperations(
        store: store, settings: settings, home: home, configuration: nil, logger: logger)
      let api = try await APIServer.start(
        configuration: configuration, store: encryption.store,
        clusterStatus: {
          let status = build.adding(to: renewer.adding(to: await encryption.status(of: store)))
          return operations.adding(to: status).json
        },
        serverMetrics: { await store.metrics() + renewer.metrics + operations.metrics },
        clusterChange: { await encryption.respond(to: $0, on: store) },
        routes: operations.routes, history: store.history(secrets: encryption.store), logger: logger
      )
      do { try await api.checkBootstrap() } catch {
        await api.shutdown()
        throw error
      }
      let address = api.boundAddresses.first ?? .init(host: host, port: port)
      await store.advertise(HostPort(host: address.host, port: address.port))
      let path = "\(dataDirectory)/kubeconfig"
      var certificates = keys.certificates
      let usesOwnCA = servesOwnCertificate && configuration.clientCAPath == keys.authority
      if usesOwnCA {
        let kubeconfig = try keys.kubeconfig(server: address.url)
        try kubeconfig.write(to: path)
        certificates.addKubeconfig(
          path, cluster: kubeconfig.cluster, user: kubeconfig.user, server: kubeconfig.server,
          authority: keys.authority, credential: keys.admin)
      }
      ProgramPages.giveBack()
      return Running(
        api: api, keys: keys, kubeconfig: path, store: store, encryption: encryption,
        renewing: Task { [certificates] in await renewer.run(certificates) },
        operating: Task { await operations.run() },
        reconcilers: runReconcilers(
          api, identity: settings.etcd.isEnabled ? "standalone-\(store.memberID)" : "standalone",
          rootCertificate: rootCertificate,
          authorityKey: usesOwnCA
            ? try? UserText.read(keys.authorityKey) : nil))
    } catch {
      await startedEncryption?.stop()
      await store.shutdown()
      guard case APIServerError.listen(let message, isInUse: true) = error,
        let holder = PortCheck.holder(of: HostPort(host: host, port: port))
      else { throw error }
      throw APIServerError.listen(
        "\(message); \(holder) holds the port: stop it, or choose another address with --api",
        isInUse: true)
    }
  }

  private func apiConfiguration(keys: StandalonePKI) -> APIServerConfiguration {
    var configuration = APIServerConfiguration(
      addresses: [.init(host: host, port: port)], certificatePath: keys.api.certificate,
      keyPath: keys.api.key, clientCAPath: keys.authority,
      serviceAccountKeyPath: keys.serviceAccountKeys.path, advertiseAddress: host,
      serviceRange: serviceRange, kubeletClientCertificatePath: keys.kubeletClient.certificate,
      kubeletClientKeyPath: keys.kubeletClient.key, kubeletCAPath: keys.authority,
      anonymousAuth: anonymousAuth)
    configuration.apply(settings)
    configuration.accessFiles = AccessFiles(
      settings, home: TaffrailHome(path: dataDirectory), areRequired: true)
    configuration.frontProxyCertificatePath = keys.frontProxy.certificate
    configuration.frontProxyKeyPath = keys.frontProxy.key
    configuration.frontProxyCAPath = keys.frontProxyAuthority
    configure(&configuration)
    configuration.nodeInventory.podRanges = podRanges.map(Array.init) ?? []
    configuration.nodeInventory.serviceRanges =
      IPRanges(serviceRanges: configuration.serviceRange).map(Array.init) ?? []
    return configuration
  }

  private func runReconcilers(
    _ api: APIServer, identity: String, rootCertificate: String, authorityKey: String?
  ) -> Task<Void, Never> {
    let reconcilers = Reconcilers(
      api: api, identity: identity, rootCertificate: rootCertificate,
      clientAuthority: authorityKey.map { .init(certificatePEM: rootCertificate, keyPEM: $0) },
      settings: settings, podRanges: podRanges, logger: logger)
    return Task {
      async let deploying: Void = ManifestDeployer.run(
        home: TaffrailHome(path: dataDirectory), api: api, server: identity, logger: logger)
      await reconcilers.run()
      await deploying
    }
  }
}
