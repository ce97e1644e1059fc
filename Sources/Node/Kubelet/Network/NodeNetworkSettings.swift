import KubernetesCore
import PodNetwork

/// The settings of a kubelet that sets up its node's pod network.
public struct NodeNetworkSettings: Sendable {
  /// The node's addresses.
  public var addresses: IPAddresses
  /// The ranges that contain the pod ranges of all nodes.
  public var clusterRanges: IPRanges
  /// The ranges of cluster IPs.
  public var serviceRanges: IPRanges
  /// The directory in which the container runtime looks for a CNI configuration.
  public var cniDirectory: String
  /// The name of the CNI network.
  public var cniNetwork: String
  /// The directory in which the CNI plugin records pod addresses.
  public var ipamDirectory: String
  /// The node's pod ranges if its launcher chooses them; nil if the API allocates them.
  public var fixedPodRanges: IPRanges?
  /// The file that records the kernel settings from before the node started.
  public var kernelSettingsFile: String = OverlayHost.defaultSettingsPath

  /// Creates the settings.
  public init(
    addresses: IPAddresses, clusterRanges: IPRanges, serviceRanges: IPRanges, cniDirectory: String,
    cniNetwork: String, ipamDirectory: String
  ) {
    self.addresses = addresses
    self.clusterRanges = clusterRanges
    self.serviceRanges = serviceRanges
    self.cniDirectory = cniDirectory
    self.cniNetwork = cniNetwork
    self.ipamDirectory = ipamDirectory
  }
}
