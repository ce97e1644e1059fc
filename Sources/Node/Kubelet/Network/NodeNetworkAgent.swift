import ClusterConfiguration
import Glibc
import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging
import PeerViews
import PodNetwork
import ServiceProxy

/// Keeps the routes, rules and CNI configuration of a node in line with the Node objects.
struct NodeNetworkAgent: Sendable {
  /// Restores what other programs changed, such as the exceptions in a reloaded firewall.
  private static let resyncInterval: Duration = .seconds(10)

  private let settings: NodeNetworkSettings
  private let nodeName: String
  private let podRanges: IPRanges
  /// Nil without encryption.
  private let wireGuardDevice: String?
  private let customTunnelPort: Int?
  private let nodePorts: ClosedRange<Int>
  private let servesDNS: Bool
  private let portReport: HostPortReport
  private let client: any KubernetesClient
  private let slices: Informer
  /// The whole object of this node, which has annotations that its peers do not receive.
  private let ownNode: Informer
  private let changes: AsyncStream<Void>
  private let changed: AsyncStream<Void>.Continuation
  private let host: OverlayHost
  private let health: NodeHealth
  private let logger: Logger = Logger(label: "taffrail.node-network")

  /// Returns nil for a kubelet whose network is set up by others.
  ///
  /// - Parameter informers: The caller runs them afterwards.
  init?(
    _ configuration: KubeletConfiguration, client: any KubernetesClient, informers: NodeInformers,
    health: NodeHealth
  ) {
    guard let settings = configuration.network, let ranges = configuration.podRanges
    else { return nil }
    self.settings = settings
    self.health = health
    host = OverlayHost(settingsPath: settings.kernelSettingsFile)
    nodeName = configuration.nodeName
    podRanges = ranges
    let node = settings.fixedPodRanges == nil ? nil : settings.kernelSettingsFile
    wireGuardDevice =
      configuration.settings.network.encryption == .wireguard
      ? WireGuardDevice.name(node: node) : nil
    customTunnelPort = configuration.settings.network.customTunnelPort
    nodePorts = configuration.settings.network.nodePorts
    servesDNS = configuration.servesDNS
    portReport = HostPortReport(configuration)
    self.client = client
    slices = informers.slices
    ownNode = informers.node
    (changes, changed) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    ownNode.addHandler { [changed] delta in
      if delta.old.flatMap(PeerView.nodes.reduce) != delta.new.flatMap(PeerView.nodes.reduce) {
        changed.yield()
      }
    }
  }

  /// Runs until cancelled, or until the node gets another pod range and the kubelet must restart.
  ///
  /// Routes and rules stay in place, so pods remain reachable without the kubelet.
  func run() async {
    let nodes = Informer(client: PeerViewClient(client), resource: PeerView.nodes.resource)
    nodes.addHandler { delta in
      if delta.old.flatMap(overlayNode) != delta.new.flatMap(overlayNode) {
        changed.yield()
      }
    }
    let flushes = FlushDetector(
      families: podRanges.families, table: OverlayPlan.table, chain: "postrouting")
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await nodes.run() }
      group.addTask { await flushes.run { changed.yield() } }
      group.addTask { await watchDevice { changed.yield() } }
      group.addTask {
        repeat { changed.yield() } while await Tick.next(Self.resyncInterval)
      }
      defer { group.cancelAll() }
      // A plan from a partial list would delete working routes.
      for informer in [nodes, ownNode, slices] {
        guard (try? await informer.waitForSync()) != nil else { return }
      }
      var reported: [String] = []
      var ports = portReport
      for await _ in changes {
        let allocated = ownNode.get(name: nodeName).flatMap { CoreV1.Node($0).allocatedPodRanges }
        if settings.fixedPodRanges == nil, let allocated, allocated != podRanges {
          return logger.error("the node's pod range changed to \(allocated); the kubelet stops")
        }
        var warnings: [String]
        do {
          warnings = try await reconcile(nodes.list(), ports: &ports)
          flushes.expectRules(true)
          health.set(nil, of: .podNetwork)
          health.set(nil, of: .encryption)
        } catch {
          let (component, failure) = OverlayHost.failure(for: error)
          health.set(failure, of: component)
          warnings = ["cannot set up the pod network: \(error)"]
          try? await Task.sleep(for: .seconds(1))
          changed.yield()
        }
        for warning in warnings where !reported.contains(warning) { logger.warning("\(warning)") }
        reported = warnings
      }
    }
  }

  /// Calls `restore` once a second while the WireGuard device is missing, as it is after
  /// `wireguard-go` has died.
  private func watchDevice(restore: () -> Void) async {
    guard let wireGuardDevice else { return }
    while await Tick.next(.seconds(1)) {
      if if_nametoindex(wireGuardDevice) == 0 { restore() }
    }
  }

  private func reconcile(_ nodes: [JSONValue], ports: inout HostPortReport) async throws
    -> [String]
  {
    var uplinks: [OverlayHost.Uplink] = []
    for address in settings.addresses { uplinks.append(try await host.uplink(address: address)) }
    guard let networks = IPRanges(uplinks.map(\.network)) else { return [] }
    let own = ownNode.get(name: nodeName)
    var node = OverlayPlan.Node(
      networks: networks, podRanges: podRanges, requiresTunnel: own.map(Self.requiresTunnel) ?? true
    )
    let plan: OverlayPlan
    var warnings: [String]
    do {
      if wireGuardDevice != nil { node.wireGuardKey = try await host.wireGuardKey() }
      plan = self.plan(node, uplinks: uplinks, nodes: nodes)
      warnings = try await host.apply(plan)
      // Not logged: every new peer lacks a handshake for a moment.
      let silence = await host.handshakeWarnings(plan)
      health.set(OverlayHost.failure(forWarnings: warnings + silence), of: .podRoutes)
    } catch {
      // Peers that know this node's addresses send no clear traffic to its hostNetwork pods.
      if wireGuardDevice != nil, let own { try? await annotate(own, as: node, ports: &ports) }
      throw error
    }
    // The store may reject writes. That holds back only a node that its peers cannot know yet.
    do {
      if let own { try await annotate(own, as: node, ports: &ports) }
    } catch  where own.map(Self.isNew) == false {
      warnings.append("cannot update the node's network annotations: \(error)")
    }
    // Last, because the node becomes ready once the runtime finds this file.
    let cni = CNIConfiguration(
      name: settings.cniNetwork, ipamDirectory: settings.ipamDirectory, podRanges: podRanges,
      mtu: plan.mtu)
    try cni.write(to: settings.cniDirectory)
    return warnings
  }

  private func plan(_ node: OverlayPlan.Node, uplinks: [OverlayHost.Uplink], nodes: [JSONValue])
    -> OverlayPlan
  {
    var plan = OverlayPlan(
      node: node,
      peers: nodes.filter { $0.meta.name != nodeName }
        .sorted { ($0.meta.creationText, $0.meta.name) < ($1.meta.creationText, $1.meta.name) }
        .compactMap(overlayNode),
      clusterRanges: settings.clusterRanges, serviceRanges: settings.serviceRanges,
      uplinkMTU: uplinks.map(\.mtu).min() ?? 1_500, wireGuardDevice: wireGuardDevice)
    plan.servesDNS = servesDNS
    plan.customPort = customTunnelPort
    plan.nodePorts = nodePorts
    for uplink in uplinks { plan.uplinks[uplink.network.family] = uplink.name }
    if let json = slices.get(namespace: "default", name: "kubernetes") {
      let servers = DiscoveryV1.EndpointSlice(json)
      plan.serverPorts = servers.ports.compactMap { $0.port.map { Int($0) } }
      // A server without a node is no WireGuard peer, and reaches pods through their kubelets.
      if wireGuardDevice == nil || settings.fixedPodRanges != nil {
        plan.serverAddresses = servers.endpoints.flatMap(\.addresses).compactMap { IPAddress($0) }
      }
    }
    // The machine that runs the nodes has the first address of each of their subnets.
    if settings.fixedPodRanges != nil, let machine = node.networks.secondary?.address(at: 1) {
      plan.serverAddresses.append(machine)
    }
    return plan
  }

  /// Publishes the node's subnets and key for its peers, and its ports for the `loadbalancer`
  /// controller.
  private func annotate(_ node: JSONValue, as own: OverlayPlan.Node, ports: inout HostPortReport)
    async throws
  {
    let external = LoadBalancerMember(CoreV1.Node(node)).externalAddresses
    let listening = try await host.listeningPorts(addresses: Array(settings.addresses) + external)
    // Nil removes an annotation.
    var annotations: [String: String?] = [
      NodeAnnotation.hostNetwork: own.networks.primary.description,
      NodeAnnotation.secondaryHostNetwork: own.networks.secondary?.description,
      NodeAnnotation.wireGuardKey: own.wireGuardKey?.description,
    ]
    for (key, value) in ports.annotations(listening: listening, node: CoreV1.Node(node), now: .now)
    {
      annotations[key] = value
    }
    if let ranges = settings.fixedPodRanges {
      annotations[NodeAnnotation.fixedPodRange] = ranges.description
    }
    // Only the default is written: repeating a cached value could undo the user's change.
    // Nodes with fixed ranges share a bridge that carries pod addresses, so they need no tunnel.
    if settings.fixedPodRanges == nil, Self.isNew(node),
      node.meta.annotation(NodeAnnotation.forcesVXLAN) == nil
    {
      annotations[NodeAnnotation.forcesVXLAN] = "true"
    }
    guard annotations.contains(where: { node.meta.annotation($0.key) != $0.value }) else { return }
    var patch: JSONValue = [:]
    for (key, value) in annotations {
      patch[key] = value.map { JSONValue.string($0) } ?? JSONValue.null
    }
    _ = try await client.patch(
      .nodes, namespace: nil, name: nodeName, patch: ["metadata": ["annotations": patch]],
      type: .merge, subresource: nil)
  }

  private func overlayNode(_ node: JSONValue) -> OverlayPlan.Node? {
    Self.overlayNode(node, usesFixedRanges: settings.fixedPodRanges != nil)
  }

  /// Returns nil for a node that is not part of the overlay, such as a hollow one.
  ///
  /// - Parameter usesFixedRanges: Whether to trust the range that a node reports. Hosts do not,
  ///   because one node could claim another's range. Nodes with a fixed range ignore all others,
  ///   such as the hosts in a restored backup.
  static func overlayNode(_ node: JSONValue, usesFixedRanges: Bool) -> OverlayPlan.Node? {
    if !usesFixedRanges, isNew(node) { return UpstreamNode.peer(CoreV1.Node(node)) }
    let ranges =
      usesFixedRanges
      ? node.meta.annotation(NodeAnnotation.fixedPodRange).flatMap { IPRanges(parsing: $0) }
      : CoreV1.Node(node).allocatedPodRanges
    let networks = [NodeAnnotation.hostNetwork, NodeAnnotation.secondaryHostNetwork]
      .compactMap { node.meta.annotation($0).flatMap { IPRange($0) } }
    guard let ranges, let networks = IPRanges(networks) else { return nil }
    return .init(
      networks: networks, podRanges: ranges, requiresTunnel: requiresTunnel(node),
      wireGuardKey: node.meta.annotation(NodeAnnotation.wireGuardKey).flatMap { WireGuardKey($0) })
  }

  /// Whether the node has not announced itself to its peers yet.
  private static func isNew(_ node: JSONValue) -> Bool {
    node.meta.annotation(NodeAnnotation.hostNetwork) == nil
  }

  /// New nodes default to VXLAN, and say so with the annotation that kubelets of earlier builds
  /// also follow. Nodes that those set up keep their plain routes, so an upgrade moves no traffic.
  static func requiresTunnel(_ node: JSONValue) -> Bool {
    node.meta.annotation(NodeAnnotation.forcesVXLAN).map { $0 == "true" } ?? isNew(node)
  }
}
