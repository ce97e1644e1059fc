import APIServer
import ClusterBackups
import ClusterConfiguration
import ClusterMessages
import EventStore
import SecretEncryption

/// The store of a server, and the API server and services on top of it.
struct ServerParts: Sendable {
  let store: any ServerStore
  let encryption: KeyCoordinator
  let api: APIServer
  /// Nil unless the server runs on a host.
  let hosts: HostService?
  let operations: ServerOperations
  let health: HealthReporter
  /// Nil on etcd, which has a quota of its own.
  let quota: QuotaGuard?

  /// Starts all or none. The error for a port in use names the process that holds it.
  static func start(
    _ server: Server, replica: ReplicaConfiguration, api configuration: APIServerConfiguration,
    renewer: CertificateRenewer
  ) async throws -> ServerParts {
    let (spec, logger, build) = (server.spec, server.logger, server.build)
    var started: (store: (any ServerStore)?, encryption: KeyCoordinator?)
    do {
      let address = spec.apiAddress
      let memberID =
        spec.isStandalone
        ? EtcdDirectory.standaloneID(
          directory: spec.home.path, address: "\(address.host):\(address.port)") : UInt64(spec.id)
      let store = try await startStore(
        replica, memberID: memberID, settings: spec.cluster.settings, home: spec.home,
        logger: logger)
      started.store = store
      let encryption = try await KeyCoordinator.start(on: store, logger: logger)
      started.encryption = encryption
      var hosts: HostService?
      var configuration = configuration
      if let files = spec.enrollment {
        let service = try await HostService(
          configuration: files, store: store, health: configuration.health, logger: logger)
        configuration.additionalAdmissionPlugins.append(ServerNodePlugin(hosts: service))
        hosts = service
      }
      let operations = ServerOperations(
        store: store, spec: spec, health: configuration.health, logger: logger)
      let health = HealthReporter(
        configuration.health, store: store, encryption: encryption, spec: spec, logger: logger
      ) { [hosts] in
        let status = build.adding(to: renewer.adding(to: await encryption.status(of: store)))
        return operations.adding(to: hosts?.adding(to: status) ?? status)
      }
      let history = store.history(secrets: encryption.store)
      let quota = (store as? ReplicaServerStore).map {
        QuotaGuard(
          spec.cluster.settings.quota, memory: server.memoryBytes, store: $0, history: history,
          health: configuration.health)
      }
      if let quota { configuration.quota = { await quota.rejection(of: $0) } }
      let api = try await APIServer.start(
        configuration: configuration, store: encryption.store,
        clusterStatus: { await health.status().json },
        serverMetrics: {
          await store.metrics() + renewer.metrics + operations.metrics + health.metrics()
            + (quota?.metrics ?? [])
        },
        clusterChange: { [hosts] body in
          if let response = await hosts?.removeStoppedServer(body) { return response }
          return await encryption.respond(to: body, on: store)
        },
        routes: operations.routes + (hosts?.routes ?? []),
        history: history, logger: logger)
      let bound = api.boundAddresses.first.map { HostPort(host: $0.host, port: $0.port) }
      await store.advertise(spec.isStandalone ? bound ?? address : address)
      return ServerParts(
        store: store, encryption: encryption, api: api, hosts: hosts, operations: operations,
        health: health, quota: quota)
    } catch {
      await started.encryption?.stop()
      await started.store?.shutdown()
      throw namingPortHolder(error, of: spec)
    }
  }

  /// Stops what remains once the API server has closed.
  func stopStore() async {
    await encryption.stop()
    await store.shutdown()
  }

  private static func namingPortHolder(_ error: any Error, of spec: ServerSpec) -> any Error {
    switch error {
    case APIServerError.listen(let message, isInUse: true) where spec.isStandalone:
      guard let holder = PortCheck.holder(of: spec.apiAddress) else { return error }
      return APIServerError.listen(
        "\(message); \(holder) holds the port: stop it, or choose another address with --api",
        isInUse: true)
    case APIServerError.listen(_, isInUse: true): break
    case let error as ReplicaStartError where error.isAddressInUse: break
    default: return error
    }
    let conflicts = PortCheck.conflicts(of: spec).joined(separator: "\n")
    return conflicts.isEmpty ? error : ReplicaStartError(conflicts, isAddressInUse: true)
  }
}
