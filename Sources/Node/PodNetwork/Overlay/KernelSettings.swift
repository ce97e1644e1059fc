/// The values that the kernel settings changed by a node had before it started.
///
/// Pods need `net.ipv4.ip_forward`, which the CNI plugin would set anyway. Changing it overwrites
/// the forwarding setting of every interface and `accept_redirects`, so those are recorded too.
struct KernelSettings: Sendable {
  static let forwarding: String = "/proc/sys/net/ipv4/ip_forward"
  private static let interfaces: String = "/proc/sys/net/ipv4/conf"
  /// Shell patterns, in the order in which they are restored.
  static let patterns: [String] = [
    forwarding, "\(interfaces)/*/forwarding", "\(interfaces)/all/accept_redirects",
    "\(interfaces)/all/route_localnet", "/proc/sys/net/netfilter/nf_conntrack_tcp_be_liberal",
    "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait",
    "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established",
  ]

  private let entries: [(path: String, value: String)]

  /// Parses `PATH:VALUE` lines, as `grep -H` prints them.
  init(_ text: String) {
    entries = text.split(separator: "\n").compactMap { line in
      let parts = line.split(separator: ":")
      return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
  }

  private var forwardingByInterface: [String: Bool] {
    entries.reduce(into: [:]) { result, entry in
      let parts = entry.path.split(separator: "/").suffix(2).map(String.init)
      if parts.last == "forwarding" { result[parts[0]] = entry.value != "0" }
    }
  }

  /// The interfaces that did not forward, except those whose names nft cannot quote.
  var isolatedInterfaces: [String] {
    forwardingByInterface.filter { name, forwards in
      !forwards && !["all", "default", "lo"].contains(name) && !name.contains("\"")
    }.keys.sorted()
  }

  /// Commands that restore the settings of interfaces that still exist.
  ///
  /// - Parameter bridges: The host's bridges. A new one belongs to a program such as Docker that
  ///   started later and relies on forwarding, which then stays on.
  func restoreCommands(bridges: [String]) -> [Command] {
    let known = forwardingByInterface
    let keepsForwarding = bridges.contains { known[$0] == nil }
    return entries.filter { !keepsForwarding || !$0.path.contains("forward") }.map {
      Self.set($0.path, to: $0.value)
    }
  }

  /// Returns the command that writes a setting if it exists.
  static func set(_ path: String, to value: String) -> Command {
    Command(["sh", "-c", #"[ ! -e "$0" ] || echo "$1" >"$0""#, path, value])
  }
}
