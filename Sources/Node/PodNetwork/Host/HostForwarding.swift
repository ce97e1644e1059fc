/// Decides on which interfaces the host forwards IPv4 for its clusters.
///
/// Linux forwards a packet if forwarding is on for the interface it arrives on, so replies need it
/// on the uplinks (the interfaces with a default route). `net.ipv4.ip_forward` is never written:
/// that would overwrite the setting of every interface.
///
/// An uplink that Taffrail switched on is *borrowed*. It forwards only to cluster bridges, and the
/// last cluster to stop switches it off. Each cluster's bridge lists the borrowed uplinks in its
/// alias, so the record has the scope and lifetime of the settings it describes: it survives a
/// crash or a firewall reload, and ends with a reboot.
struct HostForwarding: Sendable {
  static let guardTableName = "taffrail"
  private static let aliasPrefix = "taffrail forwarding"

  private let host: HostInterfaces
  /// The bridges of all clusters.
  private let bridges: [HostInterfaces.Interface]
  /// The value of `ip_forward` when each uplink was borrowed, by interface index.
  private var borrowed: [Int: Bool] = [:]

  init(host: HostInterfaces, bridge: String) {
    self.host = host
    bridges = host.all.filter { $0.name == bridge || $0.alias.hasPrefix(Self.aliasPrefix) }
    for word in bridges.flatMap({ $0.alias.split(separator: " ") }) {
      let parts = word.split(separator: ":").compactMap { Int($0) }
      guard parts.count == 2, host.all.contains(where: { $0.index == parts[0] }) else { continue }
      let wasGlobal = parts[1] == 1
      // Another program, such as Docker, has set `ip_forward` since and relies on this uplink.
      if host.forwardsGlobally, !wasGlobal { continue }
      borrowed[parts[0]] = wasGlobal
    }
  }

  /// Commands that enable forwarding; none if it is in place. An uplink is recorded and guarded
  /// before it is switched on, so a failure at any point leaves the host closed and restorable.
  func enable(ruleset: NFTRuleset) -> [Command] {
    var next = self
    let uplinks = host.all.filter { $0.hasDefaultRoute && !$0.forwards }
    for uplink in uplinks { next.borrowed[uplink.index] = host.forwardsGlobally }
    return next.record(on: bridges, ruleset: ruleset)
      + (uplinks + bridges.filter { !$0.forwards }).map { Self.setForwarding(true, on: $0) }
  }

  /// Commands to run before `bridge` is deleted. They hand the borrowed uplinks to the remaining
  /// clusters, or switch them off.
  func release(bridge: String, ruleset: NFTRuleset) -> [Command] {
    let others = bridges.filter { $0.name != bridge }
    guard others.isEmpty else { return record(on: others, ruleset: ruleset) }
    return host.all.filter { borrowed[$0.index] != nil }.map { Self.setForwarding(false, on: $0) }
      + ruleset.remove(table: Self.guardTableName)
  }

  private func record(on bridges: [HostInterfaces.Interface], ruleset: NFTRuleset) -> [Command] {
    let uplinks = borrowed.keys.sorted()
    let alias = ([Self.aliasPrefix] + uplinks.map { "\($0):\(borrowed[$0] == true ? 1 : 0)" })
      .joined(separator: " ")
    let aliases = bridges.filter { $0.alias != alias }.map {
      Command(["ip", "link", "set", "dev", $0.name, "alias", alias])
    }
    guard !uplinks.isEmpty else { return aliases + ruleset.remove(table: Self.guardTableName) }
    func set(_ indexes: [Int]) -> String {
      "{ \(indexes.map(String.init).joined(separator: ", ")) }"
    }
    // With bridge-nf-call-iptables, frames switched within an uplink that is a bridge pass this
    // hook too. Unlike routed packets, they are not addressed to the host.
    let switched = host.all.filter { borrowed[$0.index] != nil }.compactMap { uplink in
      uplink.ethernetAddress.map {
        "iif \(uplink.index) oif \(uplink.index) ether daddr != \($0) accept"
      }
    }
    let chain = NFTRuleset.Chain(
      name: "forward", type: "filter", priority: "filter",
      rules: switched + ["iif \(set(uplinks)) oif != \(set(bridges.map(\.index))) drop"])
    return aliases + ruleset.ensure(table: Self.guardTableName, chains: [chain])
  }

  private static func setForwarding(_ isOn: Bool, on interface: HostInterfaces.Interface) -> Command
  {
    Command([
      "sh", "-c", "echo \(isOn ? 1 : 0) >\"$0\"",
      "/proc/sys/net/ipv4/conf/\(interface.name)/forwarding",
    ])
  }
}
