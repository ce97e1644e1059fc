import KubernetesCore

extension OverlayPlan {
  /// The name of the overlay's nftables table, and the comment on its rules in the host's firewall.
  public static let table: String = "taffrail-overlay"
  /// Marks DNS queries that fail over from other hosts, so that the firewall exceptions for them
  /// need no addresses.
  private static let peerQueryMark: String = "0x2000"

  /// Masquerades traffic that leaves the cluster, and closes pods, cluster IPs, DNS and the tunnel
  /// to machines outside it.
  ///
  /// - Parameter isolated: Interfaces that did not forward before Taffrail enabled forwarding.
  ///   The host does not become a router between them.
  func chains(isolated: [String]) -> [NFTRuleset.Chain] {
    let addresses = Set(([node] + peers).map(\.address) + serverAddresses).sorted()
    let hosts = addresses.map { "\($0)" }.joined(separator: ", ")
    let fromOutside = "iif != \"lo\" ip saddr != \(clusterRange) ip saddr != { \(hosts) }"
    let tunnel = "udp dport \(Self.tunnelPort)"
    // Packets that no Service claimed. A reset ends a connection attempt at once.
    let unclaimed = [
      "ip daddr \(serviceRange) meta l4proto tcp reject with tcp reset",
      "ip daddr \(serviceRange) reject",
    ]
    let routing = isolated.compactMap { name -> String? in
      let others = isolated.filter { $0 != name }.map { "\"\($0)\"" }.joined(separator: ", ")
      return others.isEmpty ? nil : "iifname \"\(name)\" oifname { \(others) } drop"
    }
    var prerouting = [
      // NetworkPolicy relies on source addresses.
      "iif != \"lo\" ip saddr \(clusterRange) fib saddr . iif oif missing drop",
      "ip daddr \(serviceRange) \(fromOutside) drop",
    ]
    var input = ["\(tunnel) ip saddr != { \(hosts) } ct state new drop"]
    if servesDNS {
      let query = "ip daddr \(node.address) meta l4proto { tcp, udp } th dport 53"
      input.append("\(query) \(fromOutside) drop")
      prerouting.append(
        "\(query) ip saddr { \(hosts) } meta mark set meta mark | \(Self.peerQueryMark)")
    }
    let forward = [
      // Once masqueraded, a pod's packet would pass for the host's own tunnel traffic.
      "ip saddr \(clusterRange) ip daddr { \(hosts) } \(tunnel) drop",
      // Invalid packets skip NAT and would leak pod addresses.
      "ip saddr \(clusterRange) ip daddr != \(clusterRange) ct state invalid drop",
      "ct state established,related accept", "ct status dnat accept",
      "ip daddr \(clusterRange) \(fromOutside) drop",
    ]
    let postrouting = [
      "ip saddr \(clusterRange) ip daddr != \(clusterRange) fib daddr type != local masquerade",
      // Replies to any other address would bypass the tunnel.
      "oifname \"\(Self.device)\" ip saddr != \(clusterRange) masquerade",
    ]
    let late = "filter + 10"
    return [
      .init(name: "prerouting", type: "filter", priority: "raw", rules: prerouting),
      .init(name: "input", type: "filter", priority: "filter", rules: input),
      .init(name: "forward", type: "filter", priority: late, rules: unclaimed + forward + routing),
      .init(name: "output", type: "filter", priority: late, rules: unclaimed),
      .init(name: "postrouting", type: "nat", priority: "srcnat + 1", rules: postrouting),
    ]
  }

  /// The traffic that a default-deny firewall must accept for the pod network to work.
  func firewallExceptions(hook: String) -> [FirewallException] {
    func port(_ transport: String, _ number: Int) -> FirewallException {
      FirewallException(
        iptables: ["-p", transport, "--dport", "\(number)"], nft: "\(transport) dport \(number)")
    }
    func connection(_ states: String, nft: String) -> FirewallException {
      FirewallException(iptables: ["-m", "conntrack", "--ctstate", states], nft: nft)
    }
    let from = FirewallException(
      iptables: ["-s", "\(clusterRange)"], nft: "ip saddr \(clusterRange)")
    let to = FirewallException(
      iptables: ["-d", "\(clusterRange)"], nft: "ip daddr \(clusterRange)")
    let replies = connection("RELATED,ESTABLISHED", nft: "ct state established,related")
    let tunnel = port("udp", Self.tunnelPort)
    switch hook {
    case "forward":
      // A node port may lead to a hostNetwork pod of another host. The service proxy marks the
      // first packet of such a connection.
      let marked = FirewallException(
        iptables: ["-m", "mark", "--mark", "0x4000/0x4000"], nft: "meta mark & 0x4000 != 0")
      return [from, to, marked, connection("DNAT", nft: "ct status dnat").and(replies)]
    case "output": return [to, tunnel]
    case "input":
      let ports = [port("udp", 53), port("tcp", 53)] + serverPorts.map { port("tcp", $0) }
      let mark = Self.peerQueryMark
      let peerQuery = FirewallException(
        iptables: ["-m", "mark", "--mark", "\(mark)/\(mark)"], nft: "meta mark & \(mark) != 0")
      return [tunnel] + ([replies] + ports).map(from.and)
        + [port("udp", 53), port("tcp", 53)].map(peerQuery.and)
    default: return []
    }
  }
}
