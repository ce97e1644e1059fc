/// The annotations by which nodes' agents and controllers agree.
package enum NodeAnnotation {
  /// `true` on a node whose agent serves the cluster's DNS.
  package static let servesDNS = "taffrail.dev/dns"
  /// The address of a real host with the prefix length of its subnet, such as `192.0.2.11/24`.
  package static let hostNetwork: String = "taffrail.dev/host-network"
  /// The same for the secondary IP family of a dual-stack cluster.
  package static let secondaryHostNetwork: String = "taffrail.dev/secondary-host-network"
  /// The WireGuard public key of a node that encrypts its traffic, in base64.
  package static let wireGuardKey: String = "taffrail.dev/wireguard-public-key"
  /// The ports of a real host's own processes, such as `TCP/22,UDP/53`.
  package static let listeningPorts: String = "taffrail.dev/listening-ports"
  /// The pod range that a node had before its Node object was deleted.
  package static let previousPodRange: String = "taffrail.dev/previous-pod-cidr"
  /// The pod range that a launcher gave the node. Unlike `spec.podCIDR`, it follows `cluster.conf`.
  package static let fixedPodRange: String = "taffrail.dev/fixed-pod-cidr"
  /// Set to `true` by an administrator to use VXLAN also within the node's subnet.
  package static let forcesVXLAN: String = "taffrail.dev/force-vxlan"
}
