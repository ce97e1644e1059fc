import ArgumentParser
import Kubelet
import KubernetesCore
import PodNetwork

/// The flags of a kubelet that sets up its node's pod network.
struct NodeNetworkOptions: ParsableArguments {
  @Option(
    help: """
      Set up this host's pod network and write its CNI configuration to this directory. The pod \
      range comes from the API unless --pod-cidr is set.
      """)
  var cniDir: String?
  @Option(help: "Name of the CNI network, with --cni-dir.") var cniNetwork: String = "taffrail"
  @Option(help: "Directory for allocated pod addresses, with --cni-dir.")
  var cniIpamDir: String = "/run/taffrail-ipam"
  @Option(help: "CIDR range for cluster IPs, with --cni-dir.")
  var serviceCidr: String = "10.96.0.0/16"
  @Option(help: "File that records the kernel settings to restore on reset, with --cni-dir.")
  var kernelSettingsFile: String = OverlayHost.defaultSettingsPath

  /// Returns nil without `--cni-dir`.
  ///
  /// - Throws: `ValidationError` for an invalid address or range.
  func settings(address: String, clusterRange: String, podRange: String?) throws
    -> NodeNetworkSettings?
  {
    guard let cniDir else { return nil }
    guard let address = IPAddress(ipv4: address), !address.isLoopback else {
      throw ValidationError("--cni-dir needs an IPv4 --address that other hosts can reach")
    }
    guard let cluster = IPRange(ipv4: clusterRange), let services = IPRange(ipv4: serviceCidr),
      !cluster.overlaps(services)
    else {
      throw ValidationError("--cluster-cidr and --service-cidr must be disjoint IPv4 ranges")
    }
    var settings = NodeNetworkSettings(
      address: address, clusterRange: cluster, serviceRange: services, cniDirectory: cniDir,
      cniNetwork: cniNetwork, ipamDirectory: cniIpamDir)
    settings.kernelSettingsFile = kernelSettingsFile
    if let podRange {
      guard let range = IPRange(ipv4: podRange), cluster.contains(range) else {
        throw ValidationError("--pod-cidr must be an IPv4 range inside --cluster-cidr")
      }
      settings.fixedPodRange = range
    }
    return settings
  }
}
