import JSONDocument
import KubernetesCore

/// Applies an `OverlayPlan` to this host and removes it again.
///
/// Every operation is idempotent and starts from the state that the kernel reports.
public struct OverlayHost: Sendable {
  /// The interface that has the node's address.
  public struct Uplink: Sendable, Hashable {
    /// The node's address with the prefix length of its subnet.
    public var network: IPRange
    /// The interface's MTU in bytes.
    public var mtu: Int
  }

  /// The error for a node address that no interface has.
  public struct MissingAddress: Error, CustomStringConvertible {
    var address: IPAddress

    /// The cause and the next step.
    public var description: String {
      "no interface of this host has the node address \(address); restore the address, or "
        + "repeat `taffrail join` (on the only server: `taffrail init`) with the new --address"
    }
  }

  /// In /run, because the settings that it describes also end with a reboot.
  public static let defaultSettingsPath: String = "/run/taffrail-kernel-settings"
  private static let tables: [String] = [
    OverlayPlan.serviceTable, "taffrail-host-ports", "taffrail-policies", OverlayPlan.table,
  ]

  private let host: HostInspector
  private let settingsPath: String

  /// Creates a handle for the host that this process runs on.
  ///
  /// - Parameter settingsPath: The file that `recordSettings` writes; one per network namespace.
  public init(settingsPath: String = defaultSettingsPath) {
    self.init(launcher: [], settingsPath: settingsPath)
  }

  init(launcher: [String], settingsPath: String = defaultSettingsPath) {
    host = HostInspector(launcher: launcher)
    self.settingsPath = settingsPath
  }

  /// Finds the interface that has `address`.
  ///
  /// - Throws: `MissingAddress` or `CommandError`.
  public func uplink(address: IPAddress) async throws -> Uplink {
    for link in try await list("ip", "-4", "-json", "address", "show") {
      for entry in link["addr_info"]?.arrayValue ?? []
      where entry["local"]?.stringValue == "\(address)" {
        guard let network = IPRange("\(address)/\(entry["prefixlen"]?.intValue ?? 32)") else {
          continue
        }
        // An address on loopback says nothing about the path to other hosts.
        let mtu = link["ifname"] == "lo" ? nil : link["mtu"]?.intValue
        return Uplink(network: network, mtu: Int(mtu ?? 1_500))
      }
    }
    throw MissingAddress(address: address)
  }

  /// Returns the ports on which the host's processes accept traffic to `address`, like `TCP/22`.
  public func listeningPorts(address: IPAddress) async throws -> [String] {
    Self.listeningPorts(in: try await host.run(Command(["ss", "-Hlntu"])), address: address)
  }

  static func listeningPorts(in sockets: String, address: IPAddress) -> [String] {
    let reachable = ["*", "0.0.0.0", "[::]", "\(address)", "[::ffff:\(address)]"]
    let ports = sockets.split(separator: "\n").compactMap { line -> String? in
      let fields = line.split(separator: " ")
      guard fields.count > 4, let colon = fields[4].lastIndex(of: ":"),
        let port = Int(fields[4][colon...].dropFirst()),
        reachable.contains(String(fields[4][..<colon].prefix { $0 != "%" })),
        // UDP sockets on ephemeral ports are clients.
        fields[0] == "tcp" || port < 32_768
      else { return nil }
      return "\(fields[0].uppercased())/\(port)"
    }
    return Set(ports).sorted()
  }

  /// Records the kernel settings that `remove` restores, once per boot.
  ///
  /// Call it before `apply` and before the service proxy starts.
  public func recordSettings() async throws {
    let script =
      #"[ -e "$0" ] || { grep -sH . \#(KernelSettings.patterns.joined(separator: " ")) "#
      + #">"$0.new"; mv "$0.new" "$0"; }"#
    try await host.run(Command(["sh", "-c", script, settingsPath]))
  }

  /// Brings rules, forwarding and the VXLAN device up to date.
  ///
  /// - Returns: A warning for each peer or firewall that may still lose the cluster's traffic.
  public func apply(_ plan: OverlayPlan) async throws -> [String] {
    let ruleset = try await host.ruleset()
    // The filters are in place before the host forwards.
    let chains = plan.chains(isolated: try await settings().isolatedInterfaces)
    try await host.run(ruleset.ensure(table: OverlayPlan.table, chains: chains))
    try await host.run(KernelSettings.set(KernelSettings.forwarding, to: "1"))
    let device = OverlayPlan.device
    let link = try await list("ip", "-json", "-details", "link", "show", "type", "vxlan")
      .first { $0["ifname"]?.stringValue == device }
    try await host.run(plan.deviceCommands(link: link))
    var warnings = await host.openFirewall(
      ruleset, comment: OverlayPlan.table, exceptions: plan.firewallExceptions,
      traffic: "\(plan.clusterRange) and UDP port \(OverlayPlan.tunnelPort)",
      firewalld: "firewalld blocks the cluster's traffic unless it is allowed. Run: "
        + "firewall-cmd --permanent --zone=trusted --add-source=\(plan.clusterRange); "
        + "firewall-cmd --permanent --add-port=\(OverlayPlan.tunnelPort)/udp; firewall-cmd --reload"
    )
    for command in plan.routeCommands(
      routes: try await list(
        "ip", "-4", "-json", "route", "show", "proto", OverlayPlan.routeProtocol),
      neighbours: try await list("ip", "-4", "-json", "neighbour", "show", "dev", device),
      forwarding: try await list("bridge", "-json", "fdb", "show", "dev", device))
    {
      do { try await host.run(command) } catch {
        warnings.append("The pods of some nodes are unreachable: \(error)")
      }
    }
    return warnings + plan.routeWarnings
  }

  /// Removes the node's devices, routes and rules, and restores the kernel settings.
  ///
  /// Stop the kubelet and the pods first. A host without a node is left unchanged.
  ///
  /// - Returns: One message for each step that failed.
  public func remove() async -> [String] {
    var failures: [String] = []
    do {
      let ruleset = try await host.ruleset()
      let bridges = try await list("ip", "-json", "link", "show", "type", "bridge")
      // Forwarding ends before the filters do.
      try await host.run(
        try await settings().restoreCommands(
          bridges: bridges.compactMap { $0["ifname"]?.stringValue }))
      let exceptions = await host.firewall(ruleset).chains.flatMap {
        $0.remove(comment: OverlayPlan.table)
      }
      let rest: [Command] = [
        .removing("ip link delete \(OverlayPlan.device)"),
        .removing("ip -4 route flush proto \(OverlayPlan.routeProtocol)"),
        Command(["rm", "-f", settingsPath]),
      ]
      for command in exceptions + Self.tables.flatMap(ruleset.remove(table:)) + rest {
        do { try await host.run(command) } catch { failures.append("\(error)") }
      }
    } catch {
      failures.append("\(error)")
    }
    return failures
  }

  private func settings() async throws -> KernelSettings {
    KernelSettings(
      try await host.run(Command(["sh", "-c", #"[ ! -e "$0" ] || cat "$0""#, settingsPath])))
  }

  private func list(_ arguments: String...) async throws -> [JSONValue] {
    try await host.json(arguments).arrayValue ?? []
  }
}
