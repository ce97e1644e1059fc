extension NodeNetworkPlan {
  /// The name of the cluster's nftables table on the host.
  var hostTable: String { "taffrail-\(cluster)" }

  /// The comment on the plan's rules in the host's firewall, whose chains may serve both families.
  var firewallComment: String { family == .ipv4 ? hostTable : "\(hostTable)-ipv6" }

  /// Masquerades outbound traffic, and closes the cluster to connections from other machines unless
  /// a DNAT rule of the host publishes a port.
  var hostChains: [NFTRuleset.Chain] {
    let ip = family.nftName
    let sources = "{ \(nodeNetwork), \(podRange) }"
    let own = "{ \(nodeNetwork), \(podRange), \(serviceRange) }"
    let from = "iifname \"\(bridge)\""
    let to = "oifname \"\(bridge)\""
    return [
      NFTRuleset.Chain(
        name: "forward", type: "filter", priority: "filter",
        rules: [
          "ct state established,related accept", "\(from) \(to) accept",
          "\(from) \(ip) saddr != \(sources) drop", "\(to) ct status dnat accept", "\(to) drop",
        ]),
      // Linux accepts packets for any of its addresses on any interface.
      NFTRuleset.Chain(
        name: "input", type: "filter", priority: "filter",
        rules: [
          "ct status dnat accept",
          "\(ip) daddr \(hostAddress) iifname != { \"\(bridge)\", \"lo\" } ct state new drop",
        ]),
      NFTRuleset.Chain(
        name: "postrouting", type: "nat", priority: "srcnat",
        rules: ["\(ip) saddr \(sources) \(ip) daddr != \(own) masquerade fully-random"]),
    ]
  }

  /// The traffic that a default-deny firewall must accept for the cluster to work.
  func firewallExceptions(hook: String) -> [FirewallException] {
    let from = FirewallException(iptables: ["-i", bridge], nft: "iifname \"\(bridge)\"")
    let to = FirewallException(iptables: ["-o", bridge], nft: "oifname \"\(bridge)\"")
    let replies = FirewallException(
      iptables: ["-m", "conntrack", "--ctstate", "RELATED,ESTABLISHED"],
      nft: "ct state established,related")
    switch hook {
    case "forward": return [from, to.and(replies)]
    case "output": return [to]
    case "input":
      let endpoint = endpointPort.map { port in
        FirewallException(
          iptables: ["-d", hostAddress, "-p", "tcp", "--dport", String(port)],
          nft: "\(family.nftName) daddr \(hostAddress) tcp dport \(port)")
      }
      let discovery = family == .ipv6 ? FirewallException.neighborDiscovery : []
      return ([replies, endpoint].compactMap { $0 } + discovery).map(from.and)
    default: return []
    }
  }
}

/// Packets to accept, in the syntax of both firewall tools.
struct FirewallException: Sendable {
  var iptables: [String]
  var nft: String

  func and(_ other: FirewallException) -> FirewallException {
    FirewallException(iptables: iptables + other.iptables, nft: "\(nft) \(other.nft)")
  }
}
