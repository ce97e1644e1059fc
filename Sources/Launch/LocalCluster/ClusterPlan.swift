import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation
import HostAgent
import KubernetesCore
import NodeSettings
import PodNetwork
import Supervision

/// Everything of a cluster on this machine: its processes, and the nodes' network and runtimes.
public struct ClusterPlan: Sendable {
  public let configuration: ClusterConfiguration
  public let home: TaffrailHome
  public let pki: ClusterPKI
  /// Absolute path of the `taffrail` program.
  public let executable: String
  /// Whether nodes run containers; otherwise hollow nodes stand in for them.
  public let runsContainers: Bool
  /// Chosen once, because the nodes' network and their kubelets must agree on it.
  let resolver = HostResolver()

  public init(
    configuration: ClusterConfiguration, home: TaffrailHome, pki: ClusterPKI, executable: String,
    runsContainers: Bool
  ) {
    self.configuration = configuration
    self.home = home
    self.pki = pki
    self.executable = executable
    self.runsContainers = runsContainers
  }

  private var configurationPath: String {
    URL(fileURLWithPath: configuration.path).standardizedFileURL.path
  }

  /// One plan for each server, and one for each node in its network namespace.
  ///
  /// - Parameter report: Takes the error of each node that is left out for an invalid setting.
  func hosts(report: (String) -> Void) -> [HostSpec] {
    let servers = configuration.servers.map {
      HostSpec(executable: executable, server: try? configuration.serverSpec(id: $0.id, home: home))
    }
    let nodes = (runsContainers ? configuration.nodes : []).compactMap { node -> NodePlan? in
      do { return try plan(of: node) } catch {
        report("node \(node.name) cannot start: \(error)")
        return nil
      }
    }
    return servers + nodes.map { HostSpec(executable: executable, node: $0) }
  }

  var endpoint: ProcessSpecification {
    ProcessSpecification(
      name: "endpoint", stage: .endpoint,
      command: [executable, "endpoint", "--config", configurationPath])
  }

  /// How many nodes are played: those asked for, and all others where containers can't run.
  public var hollowNodeCount: Int {
    configuration.hollowNodes + (runsContainers ? 0 : configuration.nodes.count)
  }

  public var hollowNodes: ProcessSpecification? {
    guard hollowNodeCount > 0 else { return nil }
    let isIPv4Only = configuration.podRanges.families == [.ipv4]
    return ProcessSpecification(
      name: "hollow-nodes", stage: .nodeAgent,
      command: [
        executable, "kubelet", "--hollow", String(hollowNodeCount), "--kubeconfig",
        pki.hollowKubeconfig,
      ] + (isIPv4Only ? [] : ["--cluster-cidr", configuration.podRanges.description]))
  }

  // MARK: Nodes

  /// One plan for each IP family, the primary one first.
  public var networks: [NodeNetworkPlan] {
    var networks = Self.networks(configuration: configuration, home: home)
    if redirectsResolver { networks[0].redirectedResolvers = resolver.replacedServers }
    return networks
  }

  /// Whether a node's own DNS server can take the queries to an IPv4 loopback nameserver.
  var redirectsResolver: Bool {
    configuration.nodeNetwork.family == .ipv4
      && !configuration.settings.network.disabled.contains(.dns)
  }

  public static func networks(
    configuration: ClusterConfiguration, home: TaffrailHome
  ) -> [NodeNetworkPlan] {
    configuration.nodeNetworks.enumerated().map { index, nodeNetwork in
      var plan = NodeNetworkPlan(
        cluster: ClusterIdentifier.make(home: home.path),
        hostAddress: (nodeNetwork.address(at: 1) ?? nodeNetwork.first).description,
        nodeNetwork: nodeNetwork, podRange: configuration.podRanges[index],
        serviceRange: configuration.serviceRanges[index],
        nodes: configuration.nodes.map { node in
          NodeNetworkPlan.Node(
            name: node.name, address: node.addresses[index].description,
            podRange: node.podRanges[index])
        })
      if index == 0 { plan.endpointPort = configuration.nodeEndpointAddress.port }
      return plan
    }
  }

  public static func runtime(of node: ClusterConfiguration.Node, home: TaffrailHome) -> NodeRuntime
  {
    var runtime = NodeRuntime(
      cluster: ClusterIdentifier.make(home: home.path), node: node.name,
      directory: home.nodeFolder(node.name),
      registryFolders: [home.registriesFolder, "/etc/containerd/certs.d"])
    runtime.dropInDirectory = home.containerdDropInDirectory
    return runtime
  }

  private func plan(of node: ClusterConfiguration.Node) throws -> NodePlan? {
    guard let keys = pki.node(named: node.name) else { return nil }
    let runtime = Self.runtime(of: node, home: home)
    var plan = NodePlan(
      runtime: runtime, addresses: node.addresses, cluster: configuration.cluster,
      hosts: configuration.nodeNetworks.map(\.description), kubeconfig: keys.kubeconfig,
      serving: keys.serving, authority: pki.authority)
    // `ClusterStart` writes them once for all nodes.
    plan.generatesBuiltInImages = false
    plan.configureRegistries(home: home)
    plan.kubelet.defaults.resolverPath = resolver.path
    // The machine routes this range to the node before the kubelet starts.
    plan.kubelet.podRange = node.podRanges.description
    plan.kubelet.network?.kernelSettingsFile = "\(runtime.runDirectory)/kernel-settings"
    let directory = configurationPath.parentDirectory
    let file = node.kubeletConfig.map { $0.hasPrefix("/") ? $0 : "\(directory)/\($0)" }
    try plan.configure(file: file, labels: node.labels, taints: node.taints)
    return plan
  }

  /// Returns the warnings of the nodes' KubeletConfiguration files.
  ///
  /// - Throws: `OperationError` with each node that has an invalid setting.
  func checkNodes() throws -> [String] {
    if runsContainers, configuration.settings.network.disabled.contains(.network) {
      throw OperationError(
        "`disable: network` needs hosts from `taffrail init`, because the nodes of `taffrail up` "
          + "share /etc/cni/net.d and /opt/cni/bin; remove it from \(configuration.path)")
    }
    var errors: [String] = []
    let warnings = hosts { errors.append($0) }.flatMap { $0.node?.warnings ?? [] }
    guard errors.isEmpty else { throw OperationError(errors.joined(separator: "\n")) }
    var seen: Set<String> = []
    return warnings.filter { seen.insert($0).inserted }
  }

  /// Returns the runtimes of the nodes that run in `home`.
  ///
  /// - Throws: `OperationError` if the cluster is not running or has only hollow nodes.
  public static func runningRuntimes(home: TaffrailHome) throws -> [NodeRuntime] {
    guard ProcessIdentity.running(pidFile: home.pidFile("supervisor")) != nil else {
      throw OperationError("the cluster in \(home.path) is not running; run `taffrail up` first")
    }
    let nodes = try ClusterConfiguration.load(path: home.runningConfiguration).nodes
    guard !nodes.isEmpty else {
      throw OperationError("the cluster has no node that runs containers; add one under `nodes`")
    }
    if let reason = HollowFallback(home: home).recordedReason {
      throw OperationError("the cluster has only hollow nodes, because this machine \(reason)")
    }
    return nodes.map { runtime(of: $0, home: home) }
  }

  /// Removes the nodes' containers, mounts and network; harmless when there are none.
  ///
  /// - Parameter removingState: Also deletes the nodes' directories and their pods' logs.
  /// - Returns: One message for each part that could not be removed.
  static func tearDownNodes(
    configuration: ClusterConfiguration, home: TaffrailHome, removingState: Bool = false
  ) async -> [String] {
    var failures: [String] = []
    for node in configuration.nodes {
      do {
        try await runtime(of: node, home: home).destroy(removingState: removingState)
      } catch {
        failures.append("\(node.name): \(error)")
      }
    }
    let networks = networks(configuration: configuration, home: home)
    return await failures + HostNetwork(plans: networks).down()
  }
}
