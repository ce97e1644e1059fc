import ClusterConfiguration
import ContainerRuntime
import Foundation
import Kubelet
import KubernetesCore
import PodNetwork
import Supervision

/// The container runtime, images and kubelet of one node.
public struct NodePlan: Sendable {
  public let runtime: NodeRuntime
  /// The only source of the kubelet's flags, for hosts and for `taffrail up`.
  public var kubelet: KubeletConfiguration
  /// Whether the node generates the built-in images, besides importing the images directory.
  public var generatesBuiltInImages: Bool = true
  /// The warnings of the KubeletConfiguration file.
  public private(set) var warnings: [String] = []
  /// The destinations that containerd reaches without an HTTP proxy.
  private let proxyExemptions: [String]
  /// Whether the API server limits the labels that a kubelet may set.
  private let restrictsLabels: Bool

  /// Creates the plan of a node whose pod range the API allocates.
  public init(
    runtime: NodeRuntime, addresses: IPAddresses, cluster: ClusterConfiguration, kubeconfig: String,
    serving: (certificate: String, key: String), authority: String
  ) {
    var runtime = runtime
    if cluster.settings.network.disabled.contains(.network) { runtime.hostCNI = HostCNI() }
    self.runtime = runtime
    restrictsLabels = !cluster.settings.disabledAdmissionPlugins.contains("NodeRestriction")
    let hosts =
      cluster.host == nil
      ? cluster.nodeNetworks.map(\.description)
      : addresses.map(\.description) + cluster.servers.map(\.apiAddress.host)
    let domain = cluster.settings.clusterDomain
    proxyExemptions =
      (Array(cluster.podRanges) + cluster.serviceRanges).map(\.description) + [
        ".svc", ".\(domain)",
      ] + hosts
    kubelet = KubeletConfiguration(
      nodeName: runtime.node, address: addresses.primary.description, kubeconfig: kubeconfig,
      rootDirectory: runtime.kubeletDirectory, runtimeEndpoint: runtime.endpoint, podRange: "",
      clusterPodRange: cluster.podRanges.description, servingCertificate: serving.certificate,
      servingKey: serving.key, clientAuthority: authority,
      clusterDNS: cluster.dnsServiceAddress.description, clusterDomain: domain, servesDNS: true,
      cgroupRoot: runtime.cgroupParent, resolverPath: ResolverConfiguration.path)
    let network = cluster.settings.network
    kubelet.secondaryAddress = addresses.secondary?.description
    kubelet.disabledServices = network.disabled
    kubelet.usesExternalCloudProvider = network.externalCloudProvider
    kubelet.networkEncryption = network.encryption
    kubelet.dns = network.dns
    kubelet.advertisedRoot = AdvertisedRoot.standardPath
    kubelet.network = NodeNetworkSettings(
      addresses: addresses, clusterRanges: cluster.podRanges, serviceRanges: cluster.serviceRanges,
      cniDirectory: runtime.cniDirectory, cniNetwork: runtime.networkName,
      ipamDirectory: runtime.ipamDirectory)
  }

  /// Applies the user's options over the defaults that are set so far. A taint replaces one of the
  /// file with the same key and effect.
  ///
  /// - Parameter file: The absolute path of a KubeletConfiguration file.
  /// - Throws: If the file, a label or a taint is invalid.
  public mutating func configure(file: String?, labels: [String: String], taints: [String]) throws {
    if let file {
      let loaded = try KubeletConfigurationFile(path: file)
      kubelet.apply(loaded)
      warnings = loaded.warnings
    }
    for (key, value) in labels where restrictsLabels {
      _ = try NodeRegistration.label(parsing: "\(key)=\(value)")
    }
    kubelet.labels = labels
    for taint in try NodeRegistration.taints(parsing: taints) {
      kubelet.taints.removeAll { ($0.key, $0.effect) == (taint.key, taint.effect) }
      kubelet.taints.append(taint)
    }
  }

  func containerdProcess(environment: [String: String] = ProcessInfo.processInfo.environment)
    -> ProcessSpecification
  {
    var process = ProcessSpecification(
      name: "containerd-\(runtime.node)", stage: .containerRuntime,
      command: runtime.containerdCommand)
    process.environment = ProxyEnvironment.overrides(of: environment, exempting: proxyExemptions)
    return process
  }

  func kubeletProcess(executable: String) -> ProcessSpecification {
    var process = ProcessSpecification(
      name: "kubelet-\(runtime.node)", stage: .nodeAgent,
      command: runtime.entering + [executable, "kubelet"] + kubelet.arguments)
    process.shutdownTimeoutMilliseconds = (kubelet.shutdown.totalSeconds + 10) * 1_000
    return process
  }
}
