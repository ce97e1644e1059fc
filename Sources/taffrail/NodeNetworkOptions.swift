import ArgumentParser
import Kubelet
import KubernetesCore

/// The flags of a kubelet that sets up the pod network of a real host.
struct NodeNetworkOptions: ParsableArguments {
  @Option(
    help: """
      Set up this host's pod network and write its CNI configuration to this directory. The pod \
      range then comes from the API instead of --pod-cidr.
      """)
  var cniDir: String?
  @Option(help: "Name of the CNI network, with --cni-dir.") var cniNetwork: String = "taffrail"
  @Option(help: "Directory for allocated pod addresses, with --cni-dir.")
  var cniIpamDir: String = "/run/taffrail-ipam"
  @Option(help: "CIDR range for cluster IPs, with --cni-dir.")
  var serviceCidr: String = "10.96.0.0/16"

  /// Returns nil without `--cni-dir`.
  ///
  /// - Throws: `ValidationError` for an invalid address or range.
  func settings(address: String, clusterRange: String) throws -> NodeNetworkSettings? {
    guard let cniDir else { return nil }
    guard let address = IPAddress(ipv4: address), !address.isLoopback else {
      throw ValidationError("--cni-dir needs an IPv4 --address that other hosts can reach")
    }
    guard let cluster = IPRange(ipv4: clusterRange), let services = IPRange(ipv4: serviceCidr),
      !cluster.overlaps(services)
    else {
      throw ValidationError("--cluster-cidr and --service-cidr must be disjoint IPv4 ranges")
    }
    return NodeNetworkSettings(
      address: address, clusterRange: cluster, serviceRange: services, cniDirectory: cniDir,
      cniNetwork: cniNetwork, ipamDirectory: cniIpamDir)
  }
}
