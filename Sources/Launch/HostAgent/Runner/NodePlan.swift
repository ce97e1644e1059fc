import ClusterConfiguration
import ContainerRuntime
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

  /// Creates the plan of a node whose pod range the API allocates.
  public init(
    runtime: NodeRuntime, address: IPAddress, cluster: ClusterConfiguration, kubeconfig: String,
    serving: (certificate: String, key: String), authority: String
  ) {
    self.runtime = runtime
    kubelet = KubeletConfiguration(
      nodeName: runtime.node, address: address.description, kubeconfig: kubeconfig,
      rootDirectory: runtime.kubeletDirectory, runtimeEndpoint: runtime.endpoint, podRange: "",
      clusterPodRange: cluster.podRange.description, servingCertificate: serving.certificate,
      servingKey: serving.key, clientAuthority: authority,
      clusterDNS: cluster.dnsServiceAddress.description, servesDNS: true,
      cgroupRoot: runtime.cgroupParent, resolverPath: ResolverConfiguration.path)
    kubelet.network = NodeNetworkSettings(
      address: address, clusterRange: cluster.podRange, serviceRange: cluster.serviceRange,
      cniDirectory: runtime.cniDirectory, cniNetwork: runtime.networkName,
      ipamDirectory: runtime.ipamDirectory)
  }

  var containerdProcess: ProcessSpecification {
    ProcessSpecification(
      name: "containerd-\(runtime.node)", stage: .containerRuntime,
      command: runtime.containerdCommand)
  }

  func kubeletProcess(executable: String) -> ProcessSpecification {
    ProcessSpecification(
      name: "kubelet-\(runtime.node)", stage: .nodeAgent,
      command: runtime.entering + [executable, "kubelet"] + kubelet.arguments)
  }
}
