import APIServer
import ChildProcesses
import ClusterConfiguration
import ClusterMessages
import ControllerManager
import EventStore
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import Scheduler
import SecretEncryption
import UserText

/// One server of a cluster: a replica of the store or a client of etcd, an API server on it, and
/// the controllers and the scheduler, which wait until they hold their Leases.
public struct Server: Sendable {
  public var configuration: ClusterConfiguration
  public var home: TaffrailHome
  public var id: Int
  public var logger: Logger
  public var build: BuildVersion = BuildVersion()

  public init(
    configuration: ClusterConfiguration, home: TaffrailHome, id: Int, logger: Logger
  ) {
    self.configuration = configuration
    self.home = home
    self.id = id
    self.logger = logger
  }

  static let reconcilersStopMilliseconds = 1_500

  /// Runs until `untilStopped` returns, then stops in order: reconcilers give up their Leases, the
  /// API server closes, a leading replica hands over.
  ///
  /// - Throws: what keeps the server from starting, as a sentence that says what to do.
  public func run(untilStopped: @Sendable () async -> Void) async throws {
    for warning in configuration.settings.warnings { logger.warning("\(warning)") }
    try home.prepare()
    let keys = try ClusterPKI.ensure(configuration: configuration, home: home)
    keys.serviceAccountKeys.completeInBackground(logger: logger)
    // Started before the replica, whose recovery may outlast a short certificate lifetime.
    let renewer = CertificateRenewer(reporting: keys.certificates, logger: logger)
    let renewing = Task { await renewer.run(keys.certificates) }
    defer { renewing.cancel() }
    var replicaConfiguration = try ReplicaConfiguration(
      configuration: configuration, home: home, keys: keys, id: id)
    let logger = logger
    replicaConfiguration.onFatal = { reason in
      logger.critical("replica is stopping: \(reason)")
      exit(2)
    }
    let (removals, removal) = AsyncStream.makeStream(
      of: Void.self, bufferingPolicy: .bufferingNewest(1))
    replicaConfiguration.onLeaving = { removal.yield() }
    let deaths = ServerDeaths()
    replicaConfiguration.onPeerDeath = { deaths.report(server: $0) }
    let apiConfiguration = try apiConfiguration(keys: keys)
    let rootCertificate = try UserText.read(keys.authority)
    let authorityKey = try? UserText.read(keys.authorityKey)
    let (store, encryption, api, hosts, operations) = try await start(
      replicaConfiguration, apiConfiguration, renewer)
    let hosting = Task { await hosts?.run(api: api) }
    let operating = Task { await operations.run() }
    let settings = configuration.settings
    let reconcilers = Task { [id] in
      // They write to namespaces that the API server makes first.
      do { try await api.checkBootstrap() } catch {
        logger.critical("server is stopping: \(error)")
        exit(2)
      }
      guard !Task.isCancelled else { return }
      ProgramPages.giveBack()
      var reconcilers = Reconcilers(
        api: api, identity: ServerDeaths.identity(ofServer: id), rootCertificate: rootCertificate,
        clientAuthority: authorityKey.map {
          .init(certificatePEM: rootCertificate, keyPEM: $0)
        }, settings: settings,
        podRanges: configuration.host == nil ? nil : configuration.podRanges, logger: logger)
      reconcilers.deaths = deaths
      async let deploying: Void = ManifestDeployer.run(
        home: home, api: api, server: ServerDeaths.identity(ofServer: id), logger: logger)
      await reconcilers.run()
      await deploying
    }
    logger.info(
      "serving",
      metadata: ["address": "\(api.boundAddresses.map(\.url).joined(separator: ", "))"])
    let leaving = Task {
      for await _ in removals {
        guard await store.isLeaving() else { continue }
        logger.notice("this server was removed from the cluster; clients must use the other servers")
        await Self.stopServing(api, reconcilers)
        return true
      }
      return false
    }
    await untilStopped()
    logger.info("stopping")
    hosting.cancel()
    operating.cancel()
    removal.finish()
    if await !leaving.value { await Self.stopServing(api, reconcilers) }
    await encryption.stop()
    await store.shutdown()
  }

  private static func stopServing(_ api: APIServer, _ reconcilers: Task<Void, Never>) async {
    reconcilers.cancel()
    // What they still write is no longer worth waiting for when the other servers stop as well;
    // before the server is ready there is nothing to wait for.
    if api.isReady { await reconcilers.ended(withinMilliseconds: reconcilersStopMilliseconds) }
    await api.shutdown()
  }

  /// Starts both, or neither. A port that another process has is named with that process.
  private func start(
    _ replicaConfiguration: ReplicaConfiguration, _ apiConfiguration: APIServerConfiguration,
    _ renewer: CertificateRenewer
  ) async throws -> (any ServerStore, KeyCoordinator, APIServer, HostService?, ServerOperations) {
    var started: (any ServerStore)?
    var startedEncryption: KeyCoordinator?
    do {
      let store = try await startStore(
        replicaConfiguration, memberID: UInt64(id), settings: configuration.settings, home: home,
        logger: logger)
      started = store
      let encryption = try await KeyCoordinator.start(on: store, logger: logger)
      startedEncryption = encryption
      let hosts = try HostService(
        configuration: configuration, home: home, store: store, logger: logger)
      let operations = ServerOperations(
        store: store, settings: configuration.settings, home: home,
        configuration: configuration, logger: logger)
      let api = try await APIServer.start(
        configuration: apiConfiguration, store: encryption.store,
        clusterStatus: {
          let status = build.adding(to: renewer.adding(to: await encryption.status(of: store)))
          return operations.adding(to: hosts?.adding(to: status) ?? status).json
        },
        serverMetrics: {
          await store.metrics() + renewer.metrics + operations.metrics
        },
        clusterChange: { body in
          if let response = await hosts?.removeStoppedServer(body) { return response }
          return await encryption.respond(to: body, on: store)
        },
        routes: operations.routes + (hosts?.routes ?? []),
        history: store.history(secrets: encryption.store), logger: logger)
      if let server = configuration.server(id: id) { await store.advertise(server.apiAddress) }
      return (store, encryption, api, hosts, operations)
    } catch {
      await startedEncryption?.stop()
      await started?.shutdown()
      let isInUse =
        switch error {
        case let error as ReplicaStartError: error.isAddressInUse
        case APIServerError.listen(_, let isInUse): isInUse
        default: false
        }
      guard isInUse, let server = configuration.server(id: id) else { throw error }
      let conflicts = PortCheck.conflicts(of: server, in: configuration)
      guard !conflicts.isEmpty else { throw error }
      throw ReplicaStartError(conflicts.joined(separator: "\n"), isAddressInUse: true)
    }
  }

  private func apiConfiguration(keys: ClusterPKI) throws -> APIServerConfiguration {
    guard let server = configuration.server(id: id), let key = keys.server(id: id) else {
      throw ReplicaStartError("\(configuration.path) has no server with id \(id)")
    }
    var result = APIServerConfiguration(
      addresses: [.init(host: server.apiAddress.host, port: server.apiAddress.port)],
      certificatePath: key.api.certificate, keyPath: key.api.key, clientCAPath: keys.authority,
      serviceAccountKeyPath: keys.serviceAccountKeys.path,
      // Pods reach the servers as everybody does, through the endpoint at the nodes' bridge.
      advertiseAddress: configuration.nodeEndpointAddress.host,
      advertisePort: configuration.nodeEndpointAddress.port,
      serviceRange: configuration.serviceRanges.description,
      kubeletClientCertificatePath: keys.kubeletClient.certificate,
      kubeletClientKeyPath: keys.kubeletClient.key, kubeletCAPath: keys.authority)
    if let host = configuration.host {
      // `HostService` maintains the `kubernetes` Service's endpoints.
      result.advertiseAddress = ""
      let others = Set(host.addresses + host.alternativeNames.filter { IPAddress($0) != nil })
        .subtracting([host.address, host.proxyAddress.host, "0.0.0.0", "::"])
      result.floatingAddresses = others.sorted().map { .init(host: $0, port: host.ports.api) }
      result.tunnelsToPods = !host.runsNode
      result.additionalAdmissionPlugins = [ClusterSettingsPlugin(running: configuration)]
    }
    result.nodeInventory = NodeInventory(configuration)
    result.frontProxyCertificatePath = keys.frontProxy.certificate
    result.frontProxyKeyPath = keys.frontProxy.key
    result.frontProxyCAPath = keys.frontProxyAuthority
    result.apply(configuration.settings)
    // A cluster-wide setting must not keep a host that lacks the file from starting.
    result.accessFiles = AccessFiles(
      configuration.settings, home: home, areRequired: configuration.host == nil)
    return result
  }
}
