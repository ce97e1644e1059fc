import KubernetesCore
import PodNetwork

/// The settings of a kubelet that sets up its node's pod network.
public struct NodeNetworkSettings: Sendable {
  /// The node's address.
  public var address: IPAddress
  /// The range that contains the pod ranges of all nodes.
  public var clusterRange: IPRange
  /// The range of cluster IPs.
  public var serviceRange: IPRange
  /// The directory in which the container runtime looks for a CNI configuration.
  public var cniDirectory: String
  /// The name of the CNI network.
  public var cniNetwork: String
  /// The directory in which the CNI plugin records pod addresses.
  public var ipamDirectory: String
  /// The node's pod range if its launcher chooses it; nil if the API allocates it.
  public var fixedPodRange: IPRange?
  /// The file that records the kernel settings from before the node started.
  public var kernelSettingsFile: String = OverlayHost.defaultSettingsPath

  /// Creates the settings.
  public init(
    address: IPAddress, clusterRange: IPRange, serviceRange: IPRange, cniDirectory: String,
    cniNetwork: String, ipamDirectory: String
  ) {
    self.address = address
    self.clusterRange = clusterRange
    self.serviceRange = serviceRange
    self.cniDirectory = cniDirectory
    self.cniNetwork = cniNetwork
    self.ipamDirectory = ipamDirectory
  }
}
