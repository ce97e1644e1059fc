import KubernetesClient
import KubernetesCore
import Logging
import PeerViews
import ServiceProxy
import Synchronization

/// Hollow nodes that each have the identity, connections, watches and status traffic of a kubelet.
public final class HollowKubelets: Sendable {
  /// The resources that only the service proxy, DNS, CSI and the pod network read.
  private static let discarded: Set<GroupVersionResource> = [
    .services, .csiDrivers, PeerView.endpointSlices.resource, PeerView.nodes.resource,
    PeerView.pods.resource,
  ]

  private let nodes: [String: KubeConfiguration]
  private let hostIP: String
  private let joinRate: Int
  /// The random start keeps the pod addresses of several processes and runs apart.
  private let addresses: HollowAddresses = HollowAddresses(offset: .random(in: 0..<(1 << 22)))
  private let registered: Atomic<Int> = Atomic(0)
  private let synced: Atomic<Int> = Atomic(0)
  private let logger: Logger = Logger(label: "taffrail.hollow")

  /// - Parameters:
  ///   - nodes: The credentials of each node, by its name.
  ///   - address: The address of all nodes; two, separated by a comma, for dual stack.
  ///     `HollowAddresses.node` replaces the loopback address.
  ///   - joinRate: The number of nodes that start per second; at least 1.
  public init(nodes: [String: KubeConfiguration], address: String, joinRate: Int) {
    self.joinRate = joinRate
    self.nodes = nodes
    hostIP = address
  }

  /// Starts the nodes one after another, and runs until cancelled.
  ///
  /// - Throws: `KubeConfigurationError` for unusable credentials.
  public func run() async throws {
    try await withThrowingDiscardingTaskGroup { group in
      let start = ContinuousClock.now
      for (number, (name, configuration)) in nodes.enumerated() {
        let due = start + .seconds(number) / joinRate
        guard (try? await Task.sleep(until: due)) != nil else { return }
        group.addTask { try await self.run(name, configuration) }
      }
    }
  }

  private func run(_ name: String, _ configuration: KubeConfiguration) async throws {
    let clients = try NodeClients(configuration: configuration, nodeName: name)
    defer { clients.shutDown() }
    let client = DiscardingClient(https: clients.main, discarded: Self.discarded)
    let informers = NodeInformers(client: client, nodeName: name)
    let others = [
      Informer(client: client, resource: .csiDrivers),
      Informer(client: client, resource: PeerView.nodes.resource),
    ]
    let policies = NetworkPolicies(
      client: client, nodeName: name, pods: informers.pods, families: [], podsMayShareLink: false)
    let hostIP = HollowAddresses.node(name, configured: self.hostIP)
    let pods = HollowPodWorker(
      pods: informers.pods, client: client, hostIP: hostIP, addresses: addresses)
    let reporter = HollowReporter(
      name: name, addresses: hostIP.split(separator: ",").map(String.init),
      client: clients.heartbeat, node: informers.node, logger: logger)
    await withDiscardingTaskGroup { group in
      group.addTask {
        await reporter.register()
        self.count(self.registered, "nodes", summary: "registered")
        await reporter.run()
      }
      group.addTask { await informers.run() }
      for informer in others { group.addTask { await informer.run() } }
      group.addTask { await policies.run() }
      group.addTask { await pods.run() }
      for informer in others + [
        informers.services, informers.slices, informers.node, informers.pods,
      ] {
        try? await informer.waitForSync()
      }
      count(synced, "informers", summary: "synced the informers of")
    }
  }

  private func count(_ counter: borrowing Atomic<Int>, _ step: String, summary: String) {
    guard !Task.isCancelled else { return }
    let count = counter.add(1, ordering: .relaxed).newValue
    Self.logProgress(step, summary: summary, count: count, of: nodes.count)
  }

  /// Logs the progress of a step of the nodes' start. Scripts wait for the line of the last node, so
  /// no earlier line contains `summary`.
  public static func logProgress(_ step: String, summary: String, count: Int, of total: Int) {
    let logger = Logger(label: "taffrail.hollow")
    if count == total {
      logger.info("\(summary) \(count) hollow nodes")
    } else if count.isMultiple(of: 25) {
      logger.info("\(step): \(count) of \(total)")
    }
  }
}
