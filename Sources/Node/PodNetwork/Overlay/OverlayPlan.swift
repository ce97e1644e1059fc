import JSONDocument
import KubernetesCore

/// The routes that connect the pods of a real host to those of the other hosts.
///
/// Peers are reached through one VXLAN device, or by a plain route if they share the host's subnet
/// and neither side requires the tunnel. A peer without a tunnel gets a plain route or none.
/// Each end of a tunnel has the first address of its node's pod range and an Ethernet address
/// derived from it, so nodes exchange nothing but their addresses and pod ranges.
public struct OverlayPlan: Sendable, Hashable {
  /// A node of the overlay.
  public struct Node: Sendable, Hashable {
    /// The node's address with the prefix length of its subnet, such as `192.0.2.11/24`.
    public var network: IPRange
    /// The node's `spec.podCIDR`.
    public var podRange: IPRange
    /// Whether the node's subnet drops packets with pod addresses, as most clouds do.
    public var requiresTunnel: Bool
    /// False for a node with an upstream kubelet, which has no VXLAN device and does not publish
    /// its subnet.
    public var hasTunnel: Bool

    /// Creates a node.
    public init(
      network: IPRange, podRange: IPRange, requiresTunnel: Bool = false, hasTunnel: Bool = true
    ) {
      self.hasTunnel = hasTunnel
      self.network = network
      self.podRange = podRange
      self.requiresTunnel = requiresTunnel
    }

    var address: IPAddress { network.address }

    var tunnelEthernetAddress: String {
      ([0x02, 0x7A] + podRange.first.bytes).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
        .joined(separator: ":")
    }

    /// Symmetric, because reverse path filters drop a reply that takes the other path.
    func hasPlainRoute(to other: Node) -> Bool {
      guard other.hasTunnel else { return network.contains(other.address) }
      return !requiresTunnel && !other.requiresTunnel && network.contains(other.address)
        && other.network.contains(address)
    }
  }

  /// The UDP port of VXLAN traffic between hosts.
  public static let tunnelPort: Int = 8_472
  /// The nftables table of the service proxy on a real host.
  public static let serviceTable: String = "taffrail-services"
  static let device: String = "taffrail-vxlan"
  /// The `proto` number that marks Taffrail's routes.
  static let routeProtocol: String = "77"
  /// The outer IP and UDP headers, the VXLAN header and the inner Ethernet header.
  private static let tunnelOverheadBytes: Int = 50

  let node: Node
  let peers: [Node]
  let clusterRange: IPRange
  let serviceRange: IPRange
  /// The MTU of pods and of the tunnel. It always leaves space for VXLAN, because a running pod
  /// keeps its MTU when a host on another subnet joins.
  public let mtu: Int
  /// The addresses of the API servers, which may connect to pods even if they are not nodes.
  public var serverAddresses: [IPAddress] = []
  /// The ports of the API servers, which a default-deny firewall must open to pods.
  public var serverPorts: [Int] = []
  /// Whether port 53 of the node's address is the cluster's DNS server.
  public var servesDNS: Bool = false

  /// Creates a plan.
  ///
  /// A peer is ignored if its pod range is outside `clusterRange` or overlaps that of `node` or of
  /// an earlier peer, or if it has the address of `node`.
  public init(
    node: Node, peers: [Node], clusterRange: IPRange, serviceRange: IPRange, uplinkMTU: Int
  ) {
    self.node = node
    self.peers = peers.reduce(into: []) { accepted, peer in
      if clusterRange.strictlyContains(peer.podRange), peer.address != node.address,
        !peer.podRange.overlaps(node.podRange),
        !accepted.contains(where: { $0.podRange.overlaps(peer.podRange) })
      {
        accepted.append(peer)
      }
    }
    self.clusterRange = clusterRange
    self.serviceRange = serviceRange
    mtu = uplinkMTU - Self.tunnelOverheadBytes
  }

  var tunneledPeers: [Node] { peers.filter { $0.hasTunnel && !node.hasPlainRoute(to: $0) } }

  private var routedPeers: [Node] { peers.filter { $0.hasTunnel || node.hasPlainRoute(to: $0) } }

  /// A warning for each of the first ten peers that neither a plain route nor the tunnel reaches.
  var routeWarnings: [String] {
    peers.filter { !$0.hasTunnel && !node.hasPlainRoute(to: $0) }.prefix(10).map {
      "the node \($0.address) runs an upstream kubelet outside this host's subnet, so its pods get "
        + "no route; add one to \($0.podRange) on this host and on the routers in between"
    }
  }

  /// Commands that create the VXLAN device or correct it.
  ///
  /// - Parameter link: The device's entry in `ip -json -details link`; nil if it is absent.
  func deviceCommands(link: JSONValue?) -> [Command] {
    let isCurrent =
      link?["address"]?.stringValue == node.tunnelEthernetAddress
      && link?.at("linkinfo", "info_data", "local")?.stringValue == "\(node.address)"
    var lines: [String] = []
    if !isCurrent {
      if link != nil { lines.append("link delete \(Self.device)") }
      lines.append(
        "link add \(Self.device) address \(node.tunnelEthernetAddress) type vxlan id 1 "
          + "local \(node.address) dstport \(Self.tunnelPort) nolearning")
    }
    lines.append("link set \(Self.device) mtu \(mtu) up")
    lines.append("address replace \(node.podRange.first)/32 dev \(Self.device)")
    return [Command(["ip", "-batch", "-"], input: Self.script(lines))]
  }

  /// Commands that write all routes, neighbours and forwarding entries, and delete stale ones.
  ///
  /// The arguments are the current entries as `ip -json` and `bridge -json` list them.
  func routeCommands(routes: [JSONValue], neighbours: [JSONValue], forwarding: [JSONValue])
    -> [Command]
  {
    let device = "dev \(Self.device)"
    let owner = "proto \(Self.routeProtocol)"
    let (routed, tunneled) = (routedPeers, tunneledPeers)
    func stale(_ entries: [JSONValue], _ key: String, wanted: [String]) -> [String] {
      Set(entries.compactMap { $0[key]?.stringValue }).subtracting(wanted).sorted()
    }
    var bridge = stale(forwarding, "mac", wanted: tunneled.map(\.tunnelEthernetAddress))
      .map { "fdb delete \($0) \(device)" }
    let destinations = [clusterRange, serviceRange] + routed.map(\.podRange)
    var ip =
      stale(routes, "dst", wanted: destinations.map(\.description))
      .map { "route flush exact \($0) \(owner)" }
      + stale(neighbours, "dst", wanted: tunneled.map { "\($0.podRange.first)" })
      .map { "neighbour delete \($0) \(device)" }
    // Unallocated pod addresses must not follow the default route.
    ip.append("route replace unreachable \(clusterRange) \(owner)")
    // The host's own connections to a Service need a route before they are translated.
    ip.append("route replace \(serviceRange) \(device) src \(node.address) \(owner)")
    for peer in routed {
      if node.hasPlainRoute(to: peer) {
        ip.append("route replace \(peer.podRange) via \(peer.address) \(owner)")
        continue
      }
      let (gateway, ethernet) = (peer.podRange.first, peer.tunnelEthernetAddress)
      bridge.append("fdb replace \(ethernet) \(device) dst \(peer.address)")
      ip.append("neighbour replace \(gateway) lladdr \(ethernet) \(device) nud permanent")
      ip.append("route replace \(peer.podRange) via \(gateway) \(device) onlink \(owner)")
    }
    // With -force, one unusable peer does not keep the others unreachable.
    return [("bridge", bridge), ("ip", ip)].filter { !$0.1.isEmpty }.map { tool, lines in
      Command([tool, "-force", "-batch", "-"], input: Self.script(lines))
    }
  }

  private static func script(_ lines: [String]) -> String { lines.joined(separator: "\n") + "\n" }
}
