import ClusterConfiguration
import ContainerRuntime
import Foundation
import HostAgent
import Kubelet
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
  var hosts: [HostPlan] {
    let servers = configuration.servers.map { server in
      HostPlan(
        executable: executable,
        server: HostPlan.Server(id: server.id, configurationFile: configurationPath))
    }
    let nodes = runsContainers ? configuration.nodes.compactMap(plan(of:)) : []
    return servers + nodes.map { HostPlan(executable: executable, node: $0) }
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
    return ProcessSpecification(
      name: "hollow-nodes", stage: .nodeAgent,
      command: [
        executable, "kubelet", "--hollow", String(hollowNodeCount), "--kubeconfig",
        pki.hollowKubeconfig,
      ])
  }

  // MARK: Nodes

  public var network: NodeNetworkPlan {
    var network = Self.network(configuration: configuration, home: home)
    network.redirectedResolvers = resolver.replacedServers
    return network
  }

  public static func network(
    configuration: ClusterConfiguration, home: TaffrailHome
  ) -> NodeNetworkPlan {
    var plan = NodeNetworkPlan(
      cluster: ClusterIdentifier.make(home: home.path),
      hostAddress: configuration.bridgeAddress.description,
      nodeNetwork: configuration.nodeNetwork, podRange: configuration.podRange,
      serviceRange: configuration.serviceRange,
      nodes: configuration.nodes.map { node in
        NodeNetworkPlan.Node(
          name: node.name, address: node.address.description, podRange: node.podRange)
      })
    plan.endpointPort = configuration.nodeEndpointAddress.port
    return plan
  }

  public static func runtime(of node: ClusterConfiguration.Node, home: TaffrailHome) -> NodeRuntime
  {
    NodeRuntime(
      cluster: ClusterIdentifier.make(home: home.path), node: node.name,
      directory: home.nodeFolder(node.name),
      registryFolders: [home.registriesFolder, "/etc/containerd/certs.d"])
  }

  private func plan(of node: ClusterConfiguration.Node) -> NodePlan? {
    guard let keys = pki.node(named: node.name) else { return nil }
    let runtime = Self.runtime(of: node, home: home)
    var plan = NodePlan(
      runtime: runtime, address: node.address, cluster: configuration, kubeconfig: keys.kubeconfig,
      serving: (keys.serving.certificate, keys.serving.key), authority: pki.authority)
    // `ClusterStart` writes them once for all nodes.
    plan.generatesBuiltInImages = false
    plan.kubelet.labels = node.labels
    plan.kubelet.resolverPath = resolver.path
    // The machine routes this range to the node before the kubelet starts.
    plan.kubelet.podRange = node.podRange.description
    plan.kubelet.network?.fixedPodRange = node.podRange
    plan.kubelet.network?.kernelSettingsFile = "\(runtime.runDirectory)/kernel-settings"
    return plan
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
    let network = network(configuration: configuration, home: home)
    return await failures + HostNetwork(plan: network).down()
  }
}
