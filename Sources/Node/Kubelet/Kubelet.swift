import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork
import Synchronization

/// The agent of one node: registers it, runs the pods that are bound to it, serves their output,
/// and forwards its services. Runs inside the node's network namespace.
public final class Kubelet: Sendable {
  private let configuration: KubeletConfiguration
  private let clients: NodeClients
  private let client: HTTPSClient
  private let runtime: ContainerRuntimeClient
  private let cgroups: NodeCgroups
  private let informers: NodeInformers
  private let metrics: KubeletMetrics = KubeletMetrics()
  private let logger: Logger
  private let subsystem: Mutex<PodSubsystem?> = Mutex(nil)

  /// - Throws: `KubeConfigurationError` or `ContainerRuntimeError` for what can't be used.
  public init(configuration: KubeletConfiguration) throws {
    self.configuration = configuration
    clients = try NodeClients(
      configuration: try KubeConfiguration.load(path: configuration.kubeconfig),
      nodeName: configuration.nodeName)
    client = clients.main
    runtime = try ContainerRuntimeClient(
      endpoint: configuration.runtimeEndpoint, observer: metrics.runtimeObserver)
    cgroups = NodeCgroups(root: configuration.cgroupRoot)
    informers = NodeInformers(client: client, nodeName: configuration.nodeName)
    logger = Logger(label: "taffrail.kubelet")
  }

  /// Runs until cancelled. Pods go on running when it ends, and the next run adopts them.
  ///
  /// - Throws: when the agent's own port can't be served.
  public func run() async throws {
    // Whoever containers run as reads what is made for them, whatever the shell's mask was.
    umask(0o022)
    try FileManager.default.createDirectory(
      atPath: configuration.rootDirectory, withIntermediateDirectories: true)
    let facts = MachineFacts.read(storagePath: configuration.rootDirectory)
    try configuration.paths.createDirectories()
    try NodeAllocatable(facts: facts, configuration: configuration).validate()
    await DisabledServices(configuration: configuration, logger: logger).removeLeftovers()
    let services = await NodeServices(
      configuration, client: client, runtime: runtime, informers: informers, logger: logger)
    let registries = NodeRegistries(
      settings: configuration.registries,
      loginFiles: NodeRegistries.loginFiles(
        configuration, home: ProcessInfo.processInfo.environment["HOME"]),
      health: services.health, logger: logger)
    let pods = PodSubsystem(
      configuration, facts: facts, client: client, runtime: runtime, cgroups: cgroups,
      informers: informers, services: services.enabled, health: services.health,
      metrics: metrics, registries: registries, logger: logger)
    subsystem.withLock { $0 = pods }
    let (node, manager) = (pods.node, pods.manager)
    let folders = LocalFolders(
      configuration: configuration, client: client, node: informers.node, logger: logger)
    let pressure = PressureMonitor(
      configuration: configuration, cgroups: cgroups, allocatable: node.allocatable)
    let images = ImageCollector(runtime: runtime, configuration: configuration, logger: logger)
    let eviction = EvictionManager(node: node, monitor: pressure, pods: manager, images: images)
    let server = try await startServer(PodAccess(node: node, pods: manager), services)
    let reporter = NodeReporter(
      configuration: services.configuration, client: clients.heartbeat, runtime: runtime,
      activity: node.runtimeActivity, facts: facts,
      sandboxCheck: SandboxCheck(
        runtime: runtime, cgroups: cgroups, failures: node.sandboxFailures,
        remedy: configuration.runtimeRemedy, usesHostNetwork: !configuration.ownsPodNetwork),
      pressure: pressure, devices: node.devices.plugins, health: services.health,
      events: node.events.recorder, knownNode: informers.ownNode,
      isShuttingDown: { pods.isShuttingDown }, logger: logger)
    await withTaskGroup(of: Void.self) { group in
      group.addTask { [runtime] in try? await runtime.run() }
      group.addTask { await images.run() }
      group.addTask { await registries.run() }
      group.addTask { await eviction.run() }
      group.addTask { await folders.run() }
      group.addTask { await node.devices.serve(pods: node.allocations) }
      group.addTask {
        await reporter.register()
        guard !Task.isCancelled else { return }
        self.logger.info("registered node \(self.configuration.nodeName)")
        await reporter.run()
      }
      pods.addTasks(to: &group)
      await group.next()
      group.cancelAll()
      runtime.close()
    }
    await server.shutDown()
    clients.shutDown()
  }

  /// Stops all pods within the shutdown grace period. The node is NotReady from then on.
  public func stopPodsForShutdown() async {
    await subsystem.withLock { $0 }?.stopPodsForShutdown()
  }

  /// Answers at the agent's port.
  private func startServer(_ access: PodAccess, _ services: NodeServices) async throws
    -> KubeletServer
  {
    let pages = NodePages(
      configuration: configuration, facts: access.node.facts, cgroups: cgroups,
      sampler: UsageSampler(
        runtime: runtime, configuration: configuration, logger: logger,
        pods: { await access.measuredPods() }),
      metrics: metrics, serviceMetrics: services.metrics, health: services.health,
      pods: { [informers] in informers.pods.list() },
      probes: { await access.probeCounts() })
    var listener = KubeletServer.Configuration(
      host: configuration.address, port: configuration.port,
      certificatePath: configuration.servingCertificate, keyPath: configuration.servingKey,
      clientAuthorityPath: configuration.clientAuthority)
    listener.secondaryHost = configuration.secondaryAddress
    return try await KubeletServer.start(
      listener,
      access: NodeAccess(nodeName: configuration.nodeName) { [client] resource, review in
        try await client.create(resource, namespace: nil, object: review)
      },
      sources: KubeletServer.Sources(
        log: { await access.log(namespace: $0, pod: $1, container: $2, previous: $3) },
        stream: { stream throws(PodStream.Failure) in try await access.open(stream) },
        page: { try await pages.text($0) }, isPodAddress: { await access.isPodAddress($0) }))
  }
}
