import ClusterConfiguration
import ClusterTools

extension NodeBenchRun {
  /// Runs `body` on three servers without nodes. Afterwards, stops them and the nodes it has added.
  static func start<Result>(
    _ size: NodeBench.Size, binary: String, directory: String,
    progress: @escaping @Sendable (String) -> Void, _ body: (NodeBenchRun) async throws -> Result
  ) async throws -> Result {
    try await HollowCluster.run(.hosts, nodes: 0, binary: binary, directory: directory) {
      cluster, client, readiness in
      let clients = try ClusterClients(
        configuration: ClusterConfiguration.load(path: directory + "/cluster.conf"),
        home: TaffrailHome(path: directory + "/home"), userAgent: "taffrail-bench")
      let fleet = NodeFleet(
        binary: binary, directory: directory, joinRate: size.joinRate, groupSize: size.groupSize)
      let workload = NodeBenchWorkload(
        BenchWorkload(deployments: size.deployments, replicas: size.replicas), client: client)
      let leases = LeaseRenewals(client: client)
      let watches = [
        Task { await readiness.run() }, Task { await workload.run() }, Task { await leases.run() },
      ]
      defer {
        for watch in watches { watch.cancel() }
        fleet.stop()
        clients.shutDown()
      }
      return try await body(
        NodeBenchRun(
          size: size, cluster: cluster, fleet: fleet, client: client, clients: clients,
          workload: workload, readiness: readiness, leases: leases, progress: progress))
    }
  }
}
