import JSONDocument

/// The host's network interfaces, as far as they matter to IPv4 forwarding.
struct HostInterfaces: Sendable, Hashable {
  struct Interface: Sendable, Hashable {
    var index: Int
    var name: String
    var alias: String
    var ethernetAddress: String?
    var forwards: Bool
    var hasDefaultRoute: Bool
  }

  var all: [Interface]
  /// The value of `net.ipv4.ip_forward`.
  var forwardsGlobally: Bool

  subscript(name: String) -> Interface? { all.first { $0.name == name } }
}

extension HostInterfaces {
  /// Parses the output of `ip -json` for `link`, `netconf` and the default routes.
  init(links: JSONValue, settings: JSONValue, defaultRoutes: JSONValue) {
    let forwarding = Set(
      (settings.arrayValue ?? []).filter { $0["forwarding"]?.boolValue == true }
        .compactMap { $0["interface"]?.stringValue })
    let hops = (defaultRoutes.arrayValue ?? []).flatMap { $0["nexthops"]?.arrayValue ?? [$0] }
    let uplinks = Set(hops.compactMap { $0["dev"]?.stringValue }).subtracting(["lo"])
    forwardsGlobally = forwarding.contains("all")
    all = (links.arrayValue ?? []).compactMap { link in
      guard let index = link["ifindex"]?.intValue, let name = link["ifname"]?.stringValue else {
        return nil
      }
      return Interface(
        index: Int(index), name: name, alias: link["ifalias"]?.stringValue ?? "",
        ethernetAddress: link["link_type"] == "ether" ? link["address"]?.stringValue : nil,
        forwards: forwarding.contains(name), hasDefaultRoute: uplinks.contains(name))
    }
  }
}
