import Testing

@testable import ClusterHarness

/// Counts the kubelets' connections to the API.
enum KubeletConnections {
  /// Expects one connection for heartbeats and one for everything else, on each of the two nodes.
  static func expectTwoPerNode(_ cluster: TestCluster) {
    let nodes = cluster.shell.run(["ip", "netns", "list"]).output.split(separator: "\n")
      .map { String($0.prefix { $0 != " " }) }
      .filter { $0.contains("worker-") && Workload.isOfCluster($0, cluster) }
    #expect(nodes.count == 2)
    for node in nodes {
      // A connection that is being replaced stays open until its last response.
      let sockets = cluster.shell.until(
        [
          "nsenter", "--net=/var/run/netns/\(node)", "ss", "-Htn", "state", "established",
          "dport = :16443",
        ]
      ) { $0.output.split(separator: "\n").count == 2 }
      #expect(sockets.output.split(separator: "\n").count == 2, "\(node): \(sockets)")
    }
  }
}
