import KubernetesCore
import PodNetwork

/// Describes nodes that run an upstream kubelet, as after `kubeadm join`, to the pod network.
enum UpstreamNode {
  /// Returns the node's pod ranges, and its first InternalIP of each of their families.
  ///
  /// - Returns: Nil for Taffrail's own and hollow nodes, and for a node that lacks either.
  static func peer(_ node: CoreV1.Node) -> OverlayPlan.Node? {
    let version = node.status.nodeInfo.kubeletVersion
    guard !version.isEmpty, !version.contains("+taffrail"), let podRanges = node.allocatedPodRanges
    else { return nil }
    let addresses = node.status.addresses.filter { $0.type == "InternalIP" }
      .compactMap { IPAddress(strict: $0.address) }.filter(\.isGlobalUnicast)
    let networks = podRanges.families.compactMap { family in
      addresses.first { $0.family == family }
        .flatMap { IPRange(first: $0, prefixLength: $0.isIPv6 ? 128 : 32) }
    }
    guard let networks = IPRanges(networks), networks.primary.family == podRanges.primary.family
    else { return nil }
    return OverlayPlan.Node(networks: networks, podRanges: podRanges, hasTunnel: false)
  }
}
