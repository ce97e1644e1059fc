import ClusterConfiguration
import ClusterTools
import Foundation
import KubernetesClient

/// Measures how soon reconciling resumes after the holder of both leader Leases fails, on three
/// servers with hollow nodes.
public struct TakeoverBench: Sendable {
  private struct Fault: Sendable {
    var name: String
    var signal: Int32
    var hitsRaftLeader: Bool
  }

  /// Milliseconds from the signal.
  private struct Gaps: Sendable {
    var store: Double
    var reconcile: Double
    var schedule: Double
  }

  private static let part: String = "takeover"
  /// The first is the store's failover, against which all are compared.
  private static let faults: [Fault] = [
    Fault(name: "SIGKILL of the Raft leader", signal: SIGKILL, hitsRaftLeader: true),
    Fault(name: "SIGKILL of a follower", signal: SIGKILL, hitsRaftLeader: false),
    Fault(name: "SIGTERM of the Raft leader", signal: SIGTERM, hitsRaftLeader: true),
  ]

  public var pods: Int = 50_000
  public var nodes: Int = 1_000
  /// The number of takeovers per kind of fault.
  public var rounds: Int = 3
  public private(set) var report: BenchReport = BenchReport()
  public private(set) var targets: [BenchTarget] = []

  private let binary: String
  private let directory: String
  private let progress: @Sendable (String) -> Void

  public init(binary: String, directory: String, progress: @escaping @Sendable (String) -> Void) {
    self.binary = binary
    self.directory = directory
    self.progress = progress
  }

  public mutating func run() async throws {
    let replicas = min(pods, 50)
    let workload = BenchWorkload(deployments: pods / replicas, replicas: replicas)
    let (results, megabytes) = try await measure(with: workload)
    report.add(Self.part, "pods", Double(workload.pods), "pods")
    report.add(Self.part, "memory of the three servers", megabytes, "MB")
    let storeGap = LatencySummary.median(results[0].map(\.store))
    for (fault, gaps) in zip(Self.faults, results) {
      let reconcileGap = LatencySummary.median(gaps.map(\.reconcile))
      for (name, value) in [
        ("store gap", LatencySummary.median(gaps.map(\.store))), ("reconcile gap", reconcileGap),
        ("reconcile gap, maximum", gaps.map(\.reconcile).max() ?? 0),
        ("scheduling gap", LatencySummary.median(gaps.map(\.schedule))),
      ] {
        report.add(Self.part, "\(fault.name): \(name)", value, "ms")
      }
      targets.append(
        BenchTarget(
          name: "\(fault.name): reconcile gap / store failover", value: reconcileGap / storeGap,
          bound: .atMost(10)))
    }
  }

  private func measure(with workload: BenchWorkload) async throws -> ([[Gaps]], Double) {
    try await HollowCluster.run(.replicated, nodes: nodes, binary: binary, directory: directory) {
      cluster, client, _ in
      progress("creating \(workload.pods) pods on \(nodes) nodes")
      _ = try await WorkloadDriver(
        cluster: cluster, client: client, workload: workload, progress: progress
      ).create()
      let megabytes = ProcessFigures.of(Array(cluster.controlPlaneProcesses.prefix(3)))
        .residentMegabytes
      let clients = try ClusterClients(
        configuration: ClusterConfiguration.load(path: directory + "/cluster.conf"),
        home: TaffrailHome(path: directory + "/home"), userAgent: "taffrail-bench")
      defer { clients.shutDown() }
      var results: [[Gaps]] = Self.faults.map { _ in [] }
      for round in 1...rounds {
        for (index, fault) in Self.faults.enumerated() {
          let gaps = try await takeOver(after: fault, cluster, clients, name: "t\(round)-\(index)")
          results[index].append(gaps)
          progress(
            "\(fault.name), round \(round): store \(figure(gaps.store)) ms, "
              + "reconcile \(figure(gaps.reconcile)) ms")
        }
      }
      return (results, megabytes)
    }
  }

  private func takeOver(
    after fault: Fault, _ cluster: HollowCluster, _ clients: ClusterClients, name: String
  ) async throws -> Gaps {
    try await waitUntilQuiet(cluster)
    guard let leader = await clients.status().leader?.id else {
      throw HollowCluster.Failure(description: "the cluster has no Raft leader")
    }
    let victim = fault.hitsRaftLeader ? leader : leader % 3 + 1
    guard let client = clients.servers.first(where: { $0.id != victim })?.reachableClient else {
      throw HollowCluster.Failure(description: "no other server is reachable")
    }
    for lease in LeaderLease.allCases {
      try await cluster.wait(for: "server \(victim) to hold the \(lease.rawValue) Lease") {
        try await lease.move(toServer: victim, client)
      }
    }
    let workload = DrillWorkload(
      client: client, namespace: "default", name: name, hasScheduler: true, timeoutSeconds: 60)
    defer { workload.stop() }
    try await workload.start(withinSeconds: 60)
    try await waitUntilQuiet(cluster)

    let start = ContinuousClock.now
    cluster.signal(server: victim, fault.signal)
    if fault.signal == SIGTERM {
      // Until it has released the Lease, the stopping server could still do the work itself.
      while try await LeaderLease.controllers.read(client)?.holder == "server-\(victim)" {}
    }
    let resumed = try await workload.resume()
    let violations = try await workload.verify().violations
    guard violations.isEmpty else {
      throw HollowCluster.Failure(description: violations.joined(separator: "; "))
    }
    try cluster.restart(server: victim)
    try await cluster.wait(for: "server \(victim) to return", seconds: 600) {
      await clients.status().replicas.allSatisfy { $0.answer != nil }
    }
    return Gaps(
      store: (resumed.scaled - start) / .milliseconds(1),
      reconcile: (resumed.reconciled - start) / .milliseconds(1),
      schedule: ((resumed.scheduled ?? resumed.reconciled) - start) / .milliseconds(1))
  }

  /// Waits for a restarted or deposed server to fill its caches, which keeps a core busy. Gives up
  /// after a minute, because heartbeats alone may exceed the threshold.
  private func waitUntilQuiet(_ cluster: HollowCluster) async throws {
    for _ in 0..<60 {
      let before = ProcessFigures.of(cluster.controlPlaneProcesses).cpuSeconds
      try await Task.sleep(for: .seconds(1))
      if ProcessFigures.of(cluster.controlPlaneProcesses).cpuSeconds - before < 0.4 { return }
    }
  }
}
