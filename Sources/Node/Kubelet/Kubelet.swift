import ClusterDNS
import ContainerRuntime
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PodNetwork
import ServiceProxy

/// The agent of one node: registers it, runs the pods that are bound to it, serves their output,
/// and forwards its services. Runs inside the node's network namespace.
public final class Kubelet: Sendable {
  private let configuration: KubeletConfiguration
  private let client: HTTPSClient
  /// For the Lease and the node status, which must not wait behind the requests of pods.
  private let heartbeatClient: HTTPSClient
  private let runtime: ContainerRuntimeClient
  private let cgroups: NodeCgroups
  private let logger: Logger
  private let hostPorts = HostPorts()
  private let policies: NetworkPolicies

  /// - Throws: `KubeConfigurationError` or `ContainerRuntimeError` for what can't be used.
  public init(configuration: KubeletConfiguration) throws {
    self.configuration = configuration
    client = try HTTPSClient(
      configuration: try KubeConfiguration.load(path: configuration.kubeconfig),
      options: HTTPSClient.Options(userAgent: "kubelet/\(configuration.nodeName)"))
    heartbeatClient = try HTTPSClient(
      configuration: client.configuration,
      options: HTTPSClient.Options(userAgent: client.options.userAgent, maximumConnections: 2))
    runtime = try ContainerRuntimeClient(endpoint: configuration.runtimeEndpoint)
    cgroups = NodeCgroups(root: configuration.cgroupRoot)
    policies = NetworkPolicies(client: client, nodeName: configuration.nodeName)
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
    let allocatable = NodeAllocatable(facts: facts, configuration: configuration)
    try allocatable.validate()
    let node = Informer(
      client: client, resource: .nodes,
      options: ListOptions(fieldSelector: "metadata.name=\(configuration.nodeName)"))
    let proxy = ServiceProxy(
      client: client, nodeName: configuration.nodeName, podRange: configuration.clusterPodRange,
      nodePodRange: configuration.podRange,
      tableName: configuration.network == nil ? "taffrail" : OverlayPlan.serviceTable,
      node: { [configuration] in node.get(name: configuration.nodeName) })
    node.addHandler { delta in proxy.nodeChanged(from: delta.old, to: delta.new) }
    let services = proxy.services
    let events = EventRecorder(
      client: client, component: "kubelet", host: configuration.nodeName)
    let folders = LocalFolders(
      configuration: configuration, client: client, node: node, logger: logger)
    let podServices = podServices(facts, node: node, services: services, events)
    let manager = PodManager(node: podServices)
    let pressure = PressureMonitor(
      configuration: configuration, cgroups: cgroups, allocatable: allocatable)
    let images = ImageCollector(runtime: runtime, logger: logger)
    let eviction = EvictionManager(
      node: podServices, monitor: pressure, pods: manager, images: images)
    let pods = Informer(
      client: client, resource: .pods,
      options: ListOptions(fieldSelector: "spec.nodeName=\(configuration.nodeName)"))
    pods.addHandler { delta in manager.enqueue(delta.key, object: delta.new) }
    let server = try await startServer(facts, manager, pods, claims: podServices.volumes.claims)
    let dns = await startDNS(proxy)
    var reported = configuration
    reported.servesDNS = dns != nil
    let reporter = NodeReporter(
      configuration: reported, client: heartbeatClient, runtime: runtime, facts: facts,
      sandboxCheck: SandboxCheck(
        runtime: runtime, cgroups: cgroups, remedy: configuration.runtimeRemedy),
      pressure: pressure,
      knownNode: { [configuration] in node.get(name: configuration.nodeName) }, logger: logger)
    await withTaskGroup(of: Void.self) { group in
      group.addTask { [runtime] in try? await runtime.run() }
      group.addTask { await events.run() }
      group.addTask { await images.run() }
      group.addTask { await eviction.run() }
      group.addTask { await node.run() }
      group.addTask { await proxy.run() }
      group.addTask { [policies] in await policies.run() }
      group.addTask { await folders.run() }
      if let agent = NodeNetworkAgent(reported, client: client, slices: proxy.slices) {
        group.addTask { await agent.run() }
      }
      group.addTask {
        await reporter.register()
        self.logger.info("registered node \(self.configuration.nodeName)")
        await reporter.run()
      }
      group.addTask {
        try? await services.waitForSync()
        await self.policies.waitUntilKnown()
        await pods.run()
      }
      group.addTask {
        try? await pods.waitForSync()
        try? await node.waitForSync()
        await self.hostPorts.adopt(pods.list())
        await manager.run()
      }
      group.addTask { [hostPorts] in await hostPorts.run() }
      await group.next()
      group.cancelAll()
      runtime.close()
    }
    await server.shutDown()
    await dns?.shutDown()
    client.shutDown()
  }

  /// What pods on this node need of it.
  private func podServices(
    _ facts: MachineFacts, node: Informer, services: Informer, _ events: EventRecorder
  ) -> NodeServices {
    let allocatable = NodeAllocatable(facts: facts, configuration: configuration)
    let allocations = PodAllocations(
      configuration: configuration,
      knownNode: { [configuration] in
        node.get(name: configuration.nodeName)
          ?? NodeObject.assumed(configuration: configuration, facts: facts)
      },
      presentNode: { [client, configuration] in
        try await client.get(.nodes, namespace: nil, name: configuration.nodeName)
      }, logger: logger)
    return NodeServices(
      configuration: configuration, client: client, runtime: runtime, events: events,
      puller: ImagePuller(runtime: runtime, folder: configuration.rootDirectory),
      serviceObjects: { services.list() },
      allocatable: allocatable, cgroups: cgroups, allocations: allocations, hostPorts: hostPorts,
      policies: policies, logger: logger,
      volumes: PodVolumes(
        client: client, configuration: configuration, allocatable: allocatable.resources),
      addressRecords: configuration.network.map { AddressRecordRepair($0, runtime: runtime) })
  }

  /// Answers at the agent's port.
  private func startServer(
    _ facts: MachineFacts, _ manager: PodManager, _ pods: Informer, claims: ClaimedVolumes
  ) async throws -> KubeletServer {
    let pages = NodePages(
      configuration: configuration, facts: facts, cgroups: cgroups,
      sampler: UsageSampler(
        runtime: runtime, configuration: configuration, claims: claims,
        pods: { pods.list() }), pods: { pods.list() },
      probes: { await manager.probeCounts() })
    return try await KubeletServer.start(
      KubeletServer.Configuration(
        host: configuration.address, port: configuration.port,
        certificatePath: configuration.servingCertificate, keyPath: configuration.servingKey,
        clientAuthorityPath: configuration.clientAuthority),
      access: NodeAccess(nodeName: configuration.nodeName) { [client] resource, review in
        try await client.create(resource, namespace: nil, object: review)
      },
      sources: KubeletServer.Sources(
        log: { await manager.log(namespace: $0, pod: $1, container: $2, previous: $3) },
        stream: { stream throws(PodStream.Failure) in try await manager.open(stream) },
        page: { try await pages.text($0) }, podRange: IPRange(ipv4: configuration.podRange)))
  }

  /// Nil where this node is not to serve DNS, or can't: then other nodes serve its pods.
  private func startDNS(_ proxy: ServiceProxy) async -> ClusterDNS? {
    guard configuration.servesDNS else { return nil }
    do {
      return try await ClusterDNS.start(
        ClusterDNS.Configuration(
          address: configuration.address, domain: configuration.clusterDomain,
          clusterIP: configuration.clusterDNS, podRange: configuration.clusterPodRange,
          resolverPath: configuration.resolverPath),
        services: proxy.services, slices: proxy.slices)
    } catch {
      logger.error(
        """
        DNS is unavailable on this node: cannot listen on port 53 of \(configuration.address) \
        (\(error)); stop the process that uses the port and restart the kubelet
        """)
      return nil
    }
  }
}
