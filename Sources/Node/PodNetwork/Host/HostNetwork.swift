/// Applies a `NodeNetworkPlan` to the host, with the forwarding and firewall rules it needs, and
/// reverts it. Every operation is idempotent and starts from the state that the kernel reports.
public struct HostNetwork: Sendable {
  private let plan: NodeNetworkPlan
  private let host: HostInspector
  private let lockPath: String

  public init(plan: NodeNetworkPlan) {
    self.init(plan: plan, launcher: [], lockPath: "/run/taffrail-network.lock")
  }

  init(plan: NodeNetworkPlan, launcher: [String], lockPath: String) {
    self.plan = plan
    host = HostInspector(launcher: launcher)
    self.lockPath = lockPath
  }

  /// Creates the network. The filters are in place before any route leads to a pod.
  public func up() async throws {
    try await host.run(plan.createBridge)
    _ = try await reconcile()
    try await host.run(plan.up)
  }

  /// Brings forwarding and firewall rules up to date, for example after a firewall reload or a
  /// change of the default route. Does nothing while the cluster's bridge does not exist.
  ///
  /// - Returns: A warning for each firewall that may still drop the cluster's traffic.
  public func reconcile() async throws -> [String] {
    try await HostLock.holding(lockPath) {
      let interfaces = try await host.interfaces()
      guard interfaces[plan.bridge] != nil else { return [] }
      let ruleset = try await host.ruleset()
      try await host.run(ruleset.ensure(table: plan.hostTable, chains: plan.hostChains))
      try await host.run(
        HostForwarding(host: interfaces, bridge: plan.bridge).enable(ruleset: ruleset))
      return await host.openFirewall(
        ruleset, comment: plan.hostTable, exceptions: plan.firewallExceptions,
        traffic: "the interface \(plan.bridge)",
        firewalld: "firewalld blocks the cluster's traffic unless its bridge is trusted. Run: "
          + "firewall-cmd --zone=trusted --add-interface=\(plan.bridge)")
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
          HostForwarding(host: interfaces, bridge: plan.bridge)
            .release(bridge: plan.bridge, ruleset: ruleset))
        var commands = await host.firewall(ruleset).chains.flatMap {
          $0.remove(comment: plan.hostTable)
        }
        // A cluster that was rejected for using another's ranges must not remove its routes.
        let isAlone = !interfaces.all.contains { NodeNetworkPlan.isBridgeName($0.name) }
        if interfaces[plan.bridge] != nil || isAlone { commands += plan.removeBlackholes }
        var failures: [String] = []
        for command in commands + plan.removeDevices {
          do { try await host.run(command) } catch { failures.append("\(error)") }
        }
        return failures
      }
    } catch {
      return ["\(error)"]
    }
  }
}
