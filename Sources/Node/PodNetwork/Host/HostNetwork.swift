/// Applies a `NodeNetworkPlan` to the host, with the forwarding and firewall rules it needs, and
/// reverts it. Every operation is idempotent and starts from the state that the kernel reports.
public struct HostNetwork: Sendable {
  private let plans: [NodeNetworkPlan]
  private let host: HostInspector
  private let lockPath: String

  /// - Parameter plans: One for each IP family, all of the same cluster and nodes.
  public init(plans: [NodeNetworkPlan]) {
    self.init(plans: plans, launcher: [], lockPath: "/run/taffrail-network.lock")
  }

  init(plans: [NodeNetworkPlan], launcher: [String], lockPath: String) {
    precondition(!plans.isEmpty)
    self.plans = plans
    host = HostInspector(launcher: launcher)
    self.lockPath = lockPath
  }

  private var bridge: String { plans[0].bridge }

  /// Creates the network. The filters are in place before any route leads to a pod.
  public func up() async throws {
    try await host.run(plans[0].createBridge)
    _ = try await reconcile()
    try await host.run(plans.flatMap(\.up))
  }

  /// Brings forwarding and firewall rules up to date, for example after a firewall reload or a
  /// change of the default route. Does nothing while the cluster's bridge does not exist.
  ///
  /// - Returns: A warning for each firewall that may still drop the cluster's traffic.
  public func reconcile() async throws -> [String] {
    try await HostLock.holding(lockPath) {
      let interfaces = try await host.interfaces()
      guard interfaces[bridge] != nil else { return [] }
      let ruleset = try await host.ruleset()
      var warnings: [String] = []
      for plan in plans {
        try await host.run(
          ruleset.ensure(table: plan.hostTable, family: plan.family, chains: plan.hostChains))
        // IPv6 forwarding has only a global switch, which would cost the host its default route
        // from router advertisements. It stays as it is.
        if plan.family == .ipv4 {
          try await host.run(
            HostForwarding(host: interfaces, bridge: bridge).enable(ruleset: ruleset))
        }
        warnings += await host.openFirewall(
          ruleset, family: plan.family, comment: plan.firewallComment,
          exceptions: plan.firewallExceptions, traffic: "the interface \(bridge)",
          firewalld: "firewalld blocks the cluster's traffic unless its bridge is trusted. Run: "
            + "firewall-cmd --zone=trusted --add-interface=\(bridge)"
        ).filter { !warnings.contains($0) }
      }
      return warnings
    }
  }

  /// Removes the network and restores the host's settings, also after a partial `up`.
  ///
  /// - Returns: One message for each step that failed.
  public func down() async -> [String] {
    do {
      return try await HostLock.holding(lockPath) {
        let interfaces = try await host.interfaces()
        let ruleset = try await host.ruleset()
        // On failure the bridge stays, and with it the record of the settings to restore.
        try await host.run(
          HostForwarding(host: interfaces, bridge: bridge).release(bridge: bridge, ruleset: ruleset)
        )
        var commands: [Command] = []
        for plan in plans {
          commands += await host.firewall(ruleset, family: plan.family).chains.flatMap {
            $0.remove(comment: plan.firewallComment)
          }
        }
        // A cluster that was rejected for using another's ranges must not remove its routes.
        let isAlone = !interfaces.all.contains { NodeNetworkPlan.isBridgeName($0.name) }
        if interfaces[bridge] != nil || isAlone { commands += plans.flatMap(\.removeBlackholes) }
        var failures: [String] = []
        for command in commands + plans.flatMap(\.removeDevices) {
          do { try await host.run(command) } catch { failures.append("\(error)") }
        }
        return failures
      }
    } catch {
      return ["\(error)"]
    }
  }
}
