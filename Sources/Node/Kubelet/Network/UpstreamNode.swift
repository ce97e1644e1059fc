import KubernetesCore
import PodNetwork

/// Describes nodes that run an upstream kubelet, as after `kubeadm join`, to the pod network.
enum UpstreamNode {
  /// Returns the node's first IPv4 InternalIP and its pod range.
  ///
  /// - Returns: Nil for Taffrail's own and hollow nodes, and for a node that lacks either.
  static func peer(_ node: CoreV1.Node) -> OverlayPlan.Node? {
    let version = node.status.nodeInfo.kubeletVersion
    let address = node.status.addresses.filter { $0.type == "InternalIP" }
      .compactMap { IPAddress(ipv4: $0.address) }.first { $0.isGlobalUnicast }
    guard !version.isEmpty, !version.contains("+taffrail"), let address,
      let network = IPRange("\(address)/32"), let podRange = IPRange(ipv4: node.spec.podCIDR)
    else { return nil }
    return OverlayPlan.Node(network: network, podRange: podRange, hasTunnel: false)
  }

  /// Returns the part of a status that `peer` reads.
  static func trimmed(_ status: CoreV1.NodeStatus) -> CoreV1.NodeStatus {
    var trimmed = CoreV1.NodeStatus([:])
    trimmed.addresses = status.addresses
    trimmed.nodeInfo.kubeletVersion = status.nodeInfo.kubeletVersion
    return trimmed
  }
}
