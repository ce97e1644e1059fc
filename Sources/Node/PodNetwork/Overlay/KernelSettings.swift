import KubernetesCore

/// The values that the kernel settings changed by a node had before it started.
///
/// Pods need `net.ipv4.ip_forward`, which the CNI plugin would set anyway. Changing it overwrites
/// the forwarding setting of every interface and `accept_redirects`, so those are recorded too.
/// The same holds for `net.ipv6.conf.all.forwarding`.
struct KernelSettings: Sendable {
  /// Makes the reverse path filter use the packet mark, as routing does.
  static let marksValidateSources: String = "\(interfaces(.ipv4))/all/src_valid_mark"
  private static let detectsDuplicates: [String] = ["all", "default"].map {
    "\(interfaces(.ipv6))/\($0)/accept_dad"
  }

  /// The directory with the settings of each interface.
  static func interfaces(_ family: IPFamily) -> String {
    "/proc/sys/net/\(family.rawValue.lowercased())/conf"
  }

  private static func forwarding(_ family: IPFamily) -> String {
    family == .ipv4 ? "/proc/sys/net/ipv4/ip_forward" : "\(interfaces(family))/all/forwarding"
  }

  /// Shell patterns, in the order in which they are restored.
  static func patterns(families: [IPFamily], isEncrypted: Bool) -> [String] {
    var patterns = families.flatMap { family in
      let directory = interfaces(family)
      let others =
        family == .ipv4
        ? ["\(directory)/all/accept_redirects", "\(directory)/all/route_localnet"]
        : ["\(directory)/*/accept_ra"] + detectsDuplicates
      return [forwarding(family), "\(directory)/*/forwarding"] + others
    }
    if isEncrypted, families.contains(.ipv4) { patterns.append(marksValidateSources) }
    return patterns
      + ["be_liberal", "timeout_close_wait", "timeout_established"].map {
        "/proc/sys/net/netfilter/nf_conntrack_tcp_\($0)"
      }
  }

  private let entries: [(path: String, value: String)]

  /// Parses `PATH:VALUE` lines, as `grep -H` prints them.
  init(_ text: String) {
    entries = text.split(separator: "\n").compactMap { line in
      let parts = line.split(separator: ":")
      return parts.count == 2 ? (String(parts[0]), String(parts[1])) : nil
    }
  }

  /// Returns the values of a setting by interface, including `all` and `default`.
  private func values(of setting: String, _ family: IPFamily) -> [String: String] {
    entries.reduce(into: [:]) { result, entry in
      let parts = entry.path.split(separator: "/").suffix(2).map(String.init)
      if parts.last == setting, entry.path.hasPrefix(Self.interfaces(family)) {
        result[parts[0]] = entry.value
      }
    }
  }

  /// The host's own interfaces, except those whose names nft cannot quote.
  func interfaceNames(_ family: IPFamily) -> [String] {
    values(of: "forwarding", family).keys.filter {
      !["all", "default", "lo"].contains($0) && !$0.unicodeScalars.contains("\"")
    }.sorted()
  }

  /// The interfaces that did not forward. For IPv6, the setting of `all` decides alone.
  func isolatedInterfaces(_ family: IPFamily) -> [String] {
    let forwarding = values(of: "forwarding", family)
    return interfaceNames(family).filter { forwarding[family == .ipv4 ? $0 : "all"] == "0" }
  }

  /// Commands that turn on forwarding.
  ///
  /// With IPv6 forwarding, an interface ignores router advertisements and loses the routes that
  /// it learned from them, unless its `accept_ra` is 2 beforehand.
  func forwardingCommands(_ family: IPFamily) -> [Command] {
    guard family == .ipv6 else { return [Self.set([Self.forwarding(family)], to: "1")] }
    let (forwarding, accepts) = (values(of: "forwarding", family), values(of: "accept_ra", family))
    let listeners = interfaceNames(family).filter { accepts[$0] == "1" && forwarding[$0] == "0" }
    return [
      Self.set(listeners.map { "\(Self.interfaces(family))/\($0)/accept_ra" }, to: "2"),
      // A pod could not reach its gateway during duplicate address detection.
      Self.set(Self.detectsDuplicates, to: "0"),
      Self.set([Self.forwarding(family)], to: "1"),
    ]
  }

  /// Commands that restore the settings of interfaces that still exist.
  ///
  /// - Parameter bridges: The host's bridges. A new one belongs to a program such as Docker that
  ///   started later and relies on forwarding, which then stays on.
  func restoreCommands(bridges: [String]) -> [Command] {
    let known = Set(IPFamily.allCases.flatMap { values(of: "forwarding", $0).keys })
    let keepsForwarding = bridges.contains { !known.contains($0) }
    return entries.filter {
      !keepsForwarding || !($0.path.contains("forward") || $0.path.hasSuffix("/accept_ra"))
    }.map { Self.set([$0.path], to: $0.value) }
  }

  /// Commands that restore one setting, such as `route_localnet`.
  func restoreCommands(of setting: String) -> [Command] {
    entries.filter { $0.path.hasSuffix("/\(setting)") }.map { Self.set([$0.path], to: $0.value) }
  }

  /// Returns the command that writes settings if they exist and differ. Writing IPv6 forwarding
  /// has side effects even if the value is the same.
  static func set(_ paths: [String], to value: String) -> Command {
    let script = #"for p; do [ ! -e "$p" ] || [ "$(cat "$p")" = "$0" ] || echo "$0" >"$p"; done"#
    return Command(["sh", "-ec", script, value] + paths)
  }
}
