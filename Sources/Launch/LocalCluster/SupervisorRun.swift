import ChildProcesses
import ClusterConfiguration
import Foundation
import HostAgent
import PodNetwork
import Supervision

/// The whole life of the process `taffrail supervise`.
public enum SupervisorRun {
  private static let reconcileSeconds: Int = 10

  /// Starts the cluster, keeps it running until `waitForStop` returns, and stops it.
  ///
  /// - Throws: `HomeError` where another supervisor runs or the home folder can't be used.
  public static func run(
    plan: ClusterPlan, log: @escaping @Sendable (String) -> Void = Supervisor.plainLog,
    waitForStop: @escaping @Sendable () async -> Void
  ) async throws {
    let home = plan.home
    guard let lock = try HostRunner.lock(home) else {
      throw HomeError(
        path: home.path, message: "another supervisor is already running this cluster")
    }
    defer { withExtendedLifetime(lock) {} }
    // What `taffrail down` takes apart is what was started, also if the file changes meanwhile.
    if let text = try AtomicFile.read(plan.configuration.path) {
      try AtomicFile.write(text, to: home.runningConfiguration, mode: 0o644)
    }

    let hasNodes = plan.runsContainers && !plan.configuration.nodes.isEmpty
    let network = HostNetwork(plans: plan.networks)
    var runner = HostRunner(home: home, plans: plan.hosts(report: log), log: log)
    runner.sharedProcesses = [plan.endpoint] + (plan.hollowNodes.map { [$0] } ?? [])
    if hasNodes { runner.prepareNodes = { try await network.up() } }
    let reconciling = Task { if hasNodes { await reconcile(network, log: log) } }
    await runner.run(while: waitForStop)
    reconciling.cancel()
    await reconciling.value
    if hasNodes {
      let failures = await ClusterPlan.tearDownNodes(configuration: plan.configuration, home: home)
      for failure in failures { log(failure) }
    }
    log("stopped")
    unlink(home.runningConfiguration)
    unlink(home.pidFile("supervisor"))
  }

  /// Follows firewall reloads and route changes until cancelled. Logs each warning once.
  private static func reconcile(_ network: HostNetwork, log: (String) -> Void) async {
    var reported: [String] = []
    while (try? await Task.sleep(for: .seconds(reconcileSeconds))) != nil {
      var warnings: [String]
      do { warnings = try await network.reconcile() } catch {
        warnings = ["cannot update the host's forwarding rules: \(error)"]
      }
      for warning in warnings where !reported.contains(warning) { log(warning) }
      reported = warnings
    }
  }
}
