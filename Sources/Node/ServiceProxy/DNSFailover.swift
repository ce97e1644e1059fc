import JSONDocument
import KubernetesCore
import PodNetwork

/// The endpoints and rules of a `kube-dns` port that the kubelets serve. Queries go to the local
/// server while it holds its `DNSLease`, and to other nodes otherwise.
struct DNSFailover: Sendable, Hashable {
  /// The conntrack mark of queries to the kubelets' DNS servers.
  private static let mark: String = "0x2000"
  /// Matches these queries and their responses.
  static let match: String = "ct mark & \(mark) != 0 ct status dnat"
  /// The name of the set of `addresses`.
  static let serverSet: String = "dns-servers"
  private static let port: Int = 53

  let family: IPFamily
  /// This node's server, even if the Node is not ready: its pods still need DNS.
  let local: ServiceTable.Endpoint?
  /// The servers of the other ready nodes, sorted.
  let remote: [ServiceTable.Endpoint]
  /// The addresses of all servers, ready or not.
  private(set) var addresses: Set<String> = []

  /// Returns nil unless the slices are those of the `clusterdns` controller and have an endpoint.
  init?(
    service: ObjectKey, slices: [JSONValue], portName: String, nodeName: String, family: IPFamily
  ) {
    guard service == ObjectKey(namespace: "kube-system", name: "kube-dns") else { return nil }
    var local: ServiceTable.Endpoint?
    var remote: Set<ServiceTable.Endpoint> = []
    for slice in slices.map(DiscoveryV1.EndpointSlice.init) where !slice.endpoints.isEmpty {
      let manager = slice.json.meta.label("endpointslice.kubernetes.io/managed-by")
      guard manager == "dns-controller.taffrail.dev",
        slice.ports.contains(where: { $0.name == portName })
      else { return nil }
      for endpoint in slice.endpoints {
        guard let address = endpoint.addresses.first.flatMap(family.address) else { continue }
        addresses.insert(address)
        if endpoint.nodeName == nodeName {
          local = .init(address: address, port: Self.port, isLocal: true)
        } else if endpoint.conditions.ready ?? true {
          remote.insert(.init(address: address, port: Self.port, isLocal: false))
        }
      }
    }
    guard local != nil || !remote.isEmpty else { return nil }
    self.family = family
    self.local = local
    self.remote = remote.sorted()
  }

  /// Returns the rules that select a server.
  func rules(transport: String) -> [String] {
    let dnat = "meta l4proto \(transport) dnat to"
    var rules = ["ct mark set ct mark | \(Self.mark)"]
    if let local {
      let condition = remote.isEmpty ? "" : "\(Self.leaseKey(family)) @dns-lease "
      rules.append("\(condition)\(dnat) \(family.target(local.address, port: Self.port))")
    }
    if !remote.isEmpty {
      let map = remote.enumerated().map { "\($0) : \($1.address)" }.joined(separator: ", ")
      rules.append("\(dnat) numgen random mod \(remote.count) map { \(map) } : \(Self.port)")
    }
    return rules
  }

  /// Returns the rule that keeps the cluster's own queries from a Service that is published on port
  /// 53 of the nodes.
  static func exemption(_ family: IPFamily) -> String {
    "th dport \(port) \(family.nftName) daddr @\(serverSet) jump cluster-dns"
  }

  /// Returns the declarations that `exemption` needs.
  ///
  /// Each node translates its own clients' packets to such a Service, so any packet that arrives
  /// untranslated from another node was sent to `kube-dns`. The last rule passes the lease.
  static func exemptionDeclarations(_ settings: Ruleset.Settings) -> String {
    let ip = settings.family.nftName
    let remote = settings.nodePodRange.map { "\(ip) saddr != \($0) " } ?? ""
    return """
      set \(serverSet) { type \(settings.family.nftAddressType); }

      chain cluster-dns {
        \(match) accept
        \(ip) saddr @\(serverSet) fib saddr type != local accept
        \(ip) saddr \(settings.podRange) \(remote)accept
        udp sport \(port) fib saddr type local accept
      }
      """
  }

  /// An expression whose value is the unspecified address for every packet.
  private static func leaseKey(_ family: IPFamily) -> String {
    "\(family.nftName) daddr & \(family.unspecifiedAddress)"
  }

  /// Returns the declarations of the lease, a set whose only element is `leaseKey`, and its chain.
  ///
  /// The chain also hides a closed port from clients: resolvers retry after silence, but fail at
  /// once after an ICMP error or a reset.
  static func declarations(_ family: IPFamily) -> String {
    let icmp = family == .ipv4 ? "icmp" : "icmpv6"
    func lease(_ message: DNSLease.Message, milliseconds: Int64) -> String {
      let headerBytes = 8
      return "udp sport \(port) udp dport \(port) udp length \(headerBytes + message.rawValue) "
        + "oif lo update @dns-lease { \(leaseKey(family)) timeout \(milliseconds)ms }"
    }
    return """
      set dns-lease { type \(family.nftAddressType); flags dynamic,timeout; }

      chain dns-server {
        type filter hook output priority -150; policy accept;
        \(lease(.renew, milliseconds: DNSLease.durationMilliseconds))
        \(lease(.release, milliseconds: 1))
        \(icmp) type destination-unreachable \(icmp) code port-unreachable \(match) drop
        tcp flags & rst != 0 tcp sequence 0 \(match) drop
      }
      """
  }
}

extension ServiceTable {
  /// Returns the flows to this node's DNS server that another node can take over.
  func localDNSFlows(_ flows: [UDPFlow]) -> [UDPFlow] {
    udpPorts.flatMap { port -> [UDPFlow] in
      guard let dns = port.dnsFailover, let local = dns.local, !dns.remote.isEmpty else {
        return []
      }
      return flows.filter {
        $0.endpoint == UDPFlow.Place(address: local.address, port: local.port)
          && port.clusterIPs.contains($0.destination.address)
      }
    }
  }
}
