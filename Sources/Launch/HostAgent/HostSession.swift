import ClusterConfiguration
import ComponentHealth
import HostEnrollment
import KubernetesCore
import Supervision
import Synchronization

/// The reason why a host's processes have stopped.
enum SessionEnd: Sendable {
  /// The service stops, a command pauses it, or its settings or its replica are outdated.
  case restart
  /// A successor of the host's cluster has admitted it.
  case admitted(HostResponse)
  case disowned
}

/// Supervises a host's processes and serves its local API proxy, for one configuration.
struct HostSession: Sendable {
  private static let pausePollMilliseconds: Int = 1_000

  let configured: ConfiguredHost
  let lastWrite: LastWriteReader
  let health: HostHealth
  let log: @Sendable (String) -> Void

  /// Runs until `stop`, a command asks for a pause, or the sync ends. All processes have ended when
  /// it returns, and a disowned host's pods have had their grace period.
  func run(until stop: StopSignal) async throws -> SessionEnd {
    let (host, home) = (configured.host, configured.home)
    var network = NetworkRequirements(configured.configuration.cluster)
    // The kubelet reports missing WireGuard tools. They must not stop the host's server.
    network.usesWireGuard = false
    if let error = Preflight.missingPrerequisites(host, network: network) {
      throw OperationError(error)
    }
    if host.serverID == nil {
      // Picks up an edited proxy port. Missing files are replaced by the first sync.
      try? NodeCredentials(host: host, home: home)
        .writeKubeconfig(cluster: configured.configuration.name)
    }
    let observations = ServerObservations()
    let proxy = EndpointProxy(
      backends: configured.configuration.servers.map(\.apiAddress),
      preferred: host.server?.apiAddress, inspection: observations.inspection(for: configured),
      affinity: host.serverID == nil ? .random(in: 0 ... .max) : nil, log: log)
    let closeListener = try await listen(proxy)
    log(
      "starting \(host.name) at \(host.addresses.clusterList); process logs are in \(home.logsFolder)"
    )

    var plan = try configured.specWithoutNode()
    do { plan.node = try configured.nodePlan() } catch {
      // The server still starts: the cluster's quorum may depend on it.
      let files = [home.hostFile, host.node.kubeletConfig].compactMap { $0 }.joined(
        separator: " or ")
      let failure = ComponentFailure(
        cause: "the node does not start: \(error)",
        remedy: "correct \(files) and restart the service")
      log(failure.message)
      health.set(failure, of: .node, timing: .immediate)
    }
    var runner = HostRunner(home: home, plans: [plan], log: log)
    let isDisowned = Atomic(false)
    runner.stopReason = {
      isDisowned.load(ordering: .acquiring) ? .hostShutdown : stop.reason ?? .service
    }
    runner.health = health
    let end = await runner.run {
      let end = await waitForEnd(stop) {
        await HostSync(
          configured, proxy: proxy, observations: observations, lastWrite: lastWrite,
          health: health, log: log
        ).run()
      }
      if case .disowned = end {
        log("the cluster has disowned this host")
        HostStanding.setDisowned(true, home: home)
        isDisowned.store(true, ordering: .releasing)
      }
      return end
    }
    await closeListener()
    proxy.closeConnections()
    return end
  }

  /// Synchronizes with the cluster until the session ends.
  private func waitForEnd(_ stop: StopSignal, sync: @escaping @Sendable () async -> SessionEnd)
    async -> SessionEnd
  {
    let home = configured.home
    let (ends, end) = AsyncStream.makeStream(
      of: SessionEnd.self, bufferingPolicy: .bufferingOldest(1))
    let tasks: [Task<Void, Never>] = [
      Task { _ = end.yield(await sync()) },
      Task { await watchAddresses() },
      Task {
        await stop.wait()
        end.yield(.restart)
      },
      Task {
        while !HostPause.isRequested(home) {
          if HostStanding.isStale(home) {
            end.yield(.restart)
            return
          }
          guard await Tick.next(.milliseconds(Self.pausePollMilliseconds))
          else { return }
        }
        log("pausing while a command changes the host")
        end.yield(.restart)
      },
    ]
    defer { for task in tasks { task.cancel() } }
    return await ends.first { _ in true } ?? .restart
  }

  /// Reports a lost address until the task is cancelled.
  private func watchAddresses() async {
    var reported: ComponentFailure?
    repeat {
      let failure = configured.addressChange?.failure
      if let failure, failure != reported { log(failure.message) }
      health.set(failure, of: .identity, timing: .immediate)
      reported = failure
    } while await Tick.next(.seconds(10))
  }

  /// - Returns: The function that closes the listener.
  private func listen(_ proxy: EndpointProxy) async throws -> @Sendable () async -> Void {
    let address = configured.host.proxyAddress
    do {
      let listener = try await proxy.listen(on: address)
      return { try? await listener.close() }
    } catch {
      let cause = PortCheck.holder(of: address).map { "it is in use by \($0)" }
      throw OperationError(
        "the API proxy cannot listen on \(address): \(cause ?? "\(error)"); free the port, or "
          + "change ports.proxy in \(configured.home.hostFile)")
    }
  }
}
