import ClusterConfiguration
import Foundation
import PodNetwork
import Supervision

/// Makes the nodes of this machine, and takes them apart.
public struct NodeSetup: Sendable {
  let plan: ClusterPlan
  let supervisor: Supervisor

  static let retrySeconds = 5
  static let reconcileSeconds = 10

  /// Makes the network and starts each node's runtime and agent; tries again what fails, until the
  /// supervisor stops or the task is cancelled.
  public func run() async {
    await retrying("node network setup") {
      try await HostNetwork(plan: plan.network).up()
    }
    await withTaskGroup(of: Void.self) { group in
      for node in plan.configuration.nodes {
        group.addTask { await start(node) }
      }
      group.addTask { await reconcileHostNetwork() }
    }
  }

  /// Follows firewall reloads and route changes until the cluster stops. Logs each warning once.
  private func reconcileHostNetwork() async {
    var reported: [String] = []
    while !isOver {
      var warnings: [String]
      do {
        warnings = try await HostNetwork(plan: plan.network).reconcile()
      } catch {
        warnings = ["cannot update the host's forwarding rules: \(error)"]
      }
      for warning in warnings where !reported.contains(warning) { supervisor.log(warning) }
      reported = warnings
      try? await Task.sleep(for: .seconds(Self.reconcileSeconds))
    }
  }

  private func start(_ node: ClusterConfiguration.Node) async {
    let runtime = ClusterPlan.runtime(of: node, home: plan.home)
    await retrying("directory setup for \(node.name)") { try runtime.prepare() }
    guard !isOver else { return }
    supervisor.add(plan.containerRuntime(of: node))
    let images = ImageImport(
      runtime: runtime, directory: plan.home.imagesFolder, includesBuiltIn: false,
      log: { supervisor.log($0) })
    await images.run {
      if let agent = plan.nodeAgent(of: node) { supervisor.add(agent) }
    }
  }

  private var isOver: Bool { Task.isCancelled || supervisor.isStopping }

  private func retrying(_ what: String, _ body: () async throws -> Void) async {
    while !isOver {
      do {
        try await body()
        return
      } catch {
        supervisor.log("\(what) failed: \(error); retrying in \(Self.retrySeconds) s")
        try? await Task.sleep(for: .seconds(Self.retrySeconds))
      }
    }
  }

  /// Ends and removes all that nodes leave on the machine outside of the home folder; harmless when
  /// there is nothing.
  ///
  /// - Parameter removingState: Whether the nodes' directories and their pods' logs go as well.
  /// - Returns: what could not be removed, one line each.
  public static func tearDown(
    configuration: ClusterConfiguration, home: TaffrailHome, removingState: Bool = false
  ) async -> [String] {
    var failures: [String] = []
    for node in configuration.nodes {
      do {
        try await ClusterPlan.runtime(of: node, home: home).destroy(removingState: removingState)
      } catch {
        failures.append("\(node.name): \(error)")
      }
    }
    let network = ClusterPlan.network(configuration: configuration, home: home)
    return await failures + HostNetwork(plan: network).down()
  }
}
