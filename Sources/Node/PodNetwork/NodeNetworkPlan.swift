import KubernetesCore

/// The network of a cluster whose nodes are network namespaces of this machine, as commands.
///
/// Each node is joined to one bridge by a veth pair. Inside a node, the kubelet sets up the pod
/// network, as on a host. The machine routes each pod range through the node that owns it, and the
/// service range through the first node, whose proxy translates it. Everything else in those ranges
/// is dropped, so it never leaves the machine. Other traffic goes out through `HostNetwork`.
///
/// The names carry the cluster's id, so that clusters side by side do not meet. All commands may
/// be run again. A plan covers one IP family; a dual-stack cluster applies two to the same devices.
public struct NodeNetworkPlan: Sendable, Hashable {
  public struct Node: Sendable, Hashable {
    public var name: String
    /// Its address on the node network.
    public var address: String
    public var podRange: IPRange

    public init(name: String, address: String, podRange: IPRange) {
      self.name = name
      self.address = address
      self.podRange = podRange
    }
  }

  /// Six hexadecimal digits; see `ClusterIdentifier`.
  public var cluster: String
  /// The host's address on the bridge, where nodes reach the API.
  public var hostAddress: String
  public var nodeNetwork: IPRange
  /// Holds the pod ranges of all nodes.
  public var podRange: IPRange
  public var serviceRange: IPRange
  public var nodes: [Node]
  /// The API endpoint's port on `hostAddress`, which the host's firewall must accept from nodes.
  public var endpointPort: Int?
  /// Loopback nameservers of the host's resolv.conf. They do not exist in a node's namespace, so
  /// queries to them, such as containerd's, are redirected to the node's own DNS server.
  public var redirectedResolvers: [String] = []

  public init(
    cluster: String, hostAddress: String, nodeNetwork: IPRange, podRange: IPRange,
    serviceRange: IPRange, nodes: [Node]
  ) {
    // Interface names have at most 15 bytes.
    precondition(cluster.utf8.count <= 8 && nodes.count <= 999)
    self.cluster = cluster
    self.hostAddress = hostAddress
    self.nodeNetwork = nodeNetwork
    self.podRange = podRange
    self.serviceRange = serviceRange
    self.nodes = nodes
  }

  public var family: IPFamily { nodeNetwork.family }

  public var bridge: String { "tf\(cluster)" }

  static func isBridgeName(_ name: String) -> Bool {
    name.count == 8 && name.hasPrefix("tf") && name.dropFirst(2).allSatisfy(\.isHexDigit)
  }

  public static func namespace(cluster: String, node: String) -> String {
    "taffrail-\(cluster)-\(node)"
  }

  public static func namespacePath(cluster: String, node: String) -> String {
    "/var/run/netns/\(namespace(cluster: cluster, node: node))"
  }

  private func veth(_ index: Int) -> String { "\(bridge)w\(index + 1)" }

  /// Larger metrics lose: a blackhole stands behind every real route to the same range.
  static let routeMetric = 100
  static let blackholeMetric = 4_000_000

  var createBridge: Command { .making("ip link add \(bridge) type bridge") }

  /// The addresses are Taffrail's to assign, so nothing waits for duplicate address detection.
  private func assign(_ address: String, to device: String) -> String {
    "address replace \(address)/\(nodeNetwork.prefixLength) dev \(device)"
      + (family == .ipv6 ? " nodad" : "")
  }

  /// Also makes the device ignore router advertisements, which a pod could send.
  private func enableIPv6(on device: String, entering: [String] = []) -> [Command] {
    guard family == .ipv6 else { return [] }
    let settings = ["accept_ra", "accept_dad", "disable_ipv6"].map {
      "net.ipv6.conf.\(device).\($0)=0"
    }
    return [Command(entering + ["sysctl", "-q", "-w"] + settings)]
  }

  /// Commands that make the network, without a way out of the host.
  public var up: [Command] {
    var commands = [createBridge] + enableIPv6(on: bridge)
    commands += [
      .making("ip \(assign(hostAddress, to: bridge))"),
      .making("ip link set \(bridge) up"),
    ]
    for range in [podRange, serviceRange] {
      commands.append(.making("ip route replace blackhole \(range) metric \(Self.blackholeMetric)"))
    }
    for index in nodes.indices { commands += up(node: index) }
    for node in nodes {
      commands.append(
        .making(
          "ip route replace \(node.podRange) via \(node.address) dev \(bridge) "
            + "metric \(Self.routeMetric)"))
    }
    if let first = nodes.first {
      commands.append(
        .making(
          "ip route replace \(serviceRange) via \(first.address) dev \(bridge) "
            + "metric \(Self.routeMetric)"))
    }
    return commands
  }

  private func up(node index: Int) -> [Command] {
    let node = nodes[index]
    let namespace = Self.namespace(cluster: cluster, node: node.name)
    let inside = "ip -n \(namespace)"
    var commands: [Command] = [
      .making("ip netns add \(namespace)"),
      .making("ip link add \(veth(index)) type veth peer name eth0 netns \(namespace)"),
      .making("ip link set \(veth(index)) master \(bridge) up"),
      .making("\(inside) link set lo up"),
    ]
    commands += enableIPv6(on: "eth0", entering: ["ip", "netns", "exec", namespace])
    commands += [
      .making("\(inside) \(assign(node.address, to: "eth0"))"),
      .making("\(inside) link set eth0 up"),
      .making("\(inside) route replace default via \(hostAddress)"),
    ]
    guard family == .ipv4 else { return commands }
    // Answers of services come back on another interface than the one that routing would choose.
    var settings = ["net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.default.rp_filter=0"]
    settings += ["net.ipv4.conf.eth0.rp_filter=0"]
    commands.append(
      Command(
        ["nsenter", "--net=\(Self.namespacePath(cluster: cluster, node: node.name))", "sysctl"]
          + ["-q", "-w"] + settings))
    commands.append(
      Command(
        ["ip", "netns", "exec", namespace, "nft", "-f", "-"],
        input: resolverRules(node)))
    return commands
  }

  private func resolverRules(_ node: Node) -> String {
    let reset = "table ip taffrail-resolver\ndelete table ip taffrail-resolver\n"
    guard !redirectedResolvers.isEmpty else { return reset }
    return reset + """
      table ip taffrail-resolver {
        chain output {
          type nat hook output priority -101; policy accept;
          ip daddr { \(redirectedResolvers.joined(separator: ", ")) } \
      meta l4proto { tcp, udp } th dport 53 dnat to \(node.address)
        }
      }

      """
  }

  /// Commands that remove one node from the network.
  public func down(node index: Int) -> [Command] {
    let namespace = Self.namespace(cluster: cluster, node: nodes[index].name)
    return WireGuardDevice.removal(namespace: namespace) + [
      // The pair is deleted from this side, since a namespace is torn down in the background.
      .removing("ip link delete \(veth(index))"),
      .removing("ip netns delete \(namespace)"),
    ]
  }

  /// Commands that remove the network, nodes included.
  public var down: [Command] { removeDevices + removeBlackholes }

  var removeDevices: [Command] {
    var commands = nodes.indices.flatMap { down(node: $0) }
    commands.append(.removing("ip link delete \(bridge)"))
    commands.append(.removing("nft delete table \(family.nftName) \(hostTable)"))
    return commands
  }

  var removeBlackholes: [Command] {
    [podRange, serviceRange].map {
      .removing("ip route delete blackhole \($0) metric \(Self.blackholeMetric)")
    }
  }
}
