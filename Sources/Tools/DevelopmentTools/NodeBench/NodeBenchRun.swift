import ClusterTools
import Foundation
import KubernetesClient
import KubernetesCore

/// The phases of one run of `NodeBench`.
final class NodeBenchRun {
  /// A phase fails if its count of pending items has not changed for this long.
  private static let stallLimit: Duration = .seconds(600)
  private static let certificateRequests: String =
    "/apis/certificates.k8s.io/v1/certificatesigningrequests"

  let size: NodeBench.Size
  let fleet: NodeFleet
  let client: HTTPSClient
  let workload: NodeBenchWorkload
  let progress: @Sendable (String) -> Void
  var report: BenchReport = BenchReport()
  var targets: [BenchTarget] = []

  private let cluster: HollowCluster
  private let clients: ClusterClients
  private let readiness: NodeReadiness
  private let leases: LeaseRenewals
  private var serverLedger: CPULedger = CPULedger()
  private var otherLedger: CPULedger = CPULedger()

  init(
    size: NodeBench.Size, cluster: HollowCluster, fleet: NodeFleet, client: HTTPSClient,
    clients: ClusterClients, workload: NodeBenchWorkload, readiness: NodeReadiness,
    leases: LeaseRenewals, progress: @escaping @Sendable (String) -> Void
  ) {
    (self.size, self.cluster, self.fleet, self.client) = (size, cluster, fleet, client)
    (self.clients, self.workload, self.readiness) = (clients, workload, readiness)
    (self.leases, self.progress) = (leases, progress)
  }

  var servers: [Int32] { Array(cluster.controlPlaneProcesses.prefix(3)) }

  /// Returns the CPU seconds so far of the servers, and of simulators, endpoints and this process.
  @discardableResult
  func sampleCPU() -> (servers: Double, others: Double) {
    let others = fleet.processes + cluster.controlPlaneProcesses.dropFirst(3) + [getpid()]
    return (serverLedger.sample(servers), otherLedger.sample(others))
  }

  func runPhases() async throws {
    let first = 0..<max(1, size.deployments / 10)
    try await workload.prepare()
    try await addNodes(max(1, size.nodes / 10))
    try await addPods(first)
    let small = try await measureCosts(deployments: first.count)
    try await phase("fill, nodes") { try await addNodes(size.nodes) }
    let withNodes = try await measureIdle(deployments: first.count)
    try await phase("fill, pods") { try await addPods(first.upperBound..<size.deployments) }
    let full = try await measureCosts(deployments: size.deployments)
    addCosts(small: small, withNodes: withNodes, full: full)
    report.add("per node", "watches", Double(await watches()) / Double(size.nodes), "watches")
    try await phase("rollout", rollOut)
    let leader = try await moveLeasesToLeader()
    try await phase("leader kill") { try await kill(leader) }
    try cluster.restart(server: leader)
    try await wait(for: "servers") { await clients.status().replicas.count { $0.answer == nil } }
    try await phase("restart of all nodes", restartNodes)
  }

  /// Returns the number of open watches on the servers that respond.
  func watches() async -> Int {
    var count = 0
    for client in clients.servers.compactMap(\.reachableClient) {
      let body = (try? await client.raw(method: "GET", path: "/metrics").body) ?? []
      let prefix = "apiserver_longrunning_requests{".utf8
      for line in body.split(separator: UInt8(ascii: "\n")) where line.starts(with: prefix) {
        let value = line.split(separator: UInt8(ascii: " ")).last ?? []
        count += Int(String(decoding: value, as: UTF8.self)) ?? 0
      }
    }
    return count
  }

  private func addNodes(_ total: Int) async throws {
    try await fleet.grow(to: total)
    try await wait(for: "simulators") { try fleet.isRunning() ? 0 : 1 }
    // They would count as memory of the nodes, but are removed within an hour.
    _ = try await NodeBenchWorkload.retrying {
      try await client.raw(method: "DELETE", path: Self.certificateRequests)
    }
    try await wait(for: "nodes") { readiness.isSettled(nodes: total) ? 0 : 1 }
  }

  /// Creates the Services last, so that each EndpointSlice is written once.
  private func addPods(_ numbers: Range<Int>) async throws {
    try await workload.createDeployments(numbers)
    try await wait(for: "pods") { workload.pendingPods(of: numbers, generation: 1) }
    try await workload.createServices(numbers)
    try await wait(for: "EndpointSlices") { try await workload.hasEndpoints(numbers) ? 0 : 1 }
  }

  private func rollOut() async throws {
    let numbers = 0..<size.updated
    try await workload.update(numbers)
    try await wait(for: "pods") { workload.pendingPods(of: numbers, generation: 2) }
    try await wait(for: "EndpointSlices") { try await workload.hasEndpoints(numbers) ? 0 : 1 }
  }

  /// Makes the Raft leader run the controllers and the scheduler too, and returns its ID.
  private func moveLeasesToLeader() async throws -> Int {
    var leader: Int?
    try await wait(for: "leaders") {
      leader = await clients.status().leader?.id
      return leader == nil ? 1 : 0
    }
    let id = leader ?? 1
    for lease in LeaderLease.allCases {
      try await wait(for: "Leases") {
        (try? await lease.move(toServer: id, client)) == true ? 0 : 1
      }
    }
    return id
  }

  /// Ends when every node has renewed its Lease and the watches have moved to the other servers.
  private func kill(_ leader: Int) async throws {
    let before = await watches()
    sampleCPU()
    cluster.signal(server: leader, SIGKILL)
    try await waitForRenewals()
    try await wait(for: "watches") { max(0, before * 95 / 100 - (await watches())) }
  }

  /// Ends when every node has registered, filled its informers and renewed its Lease.
  private func restartNodes() async throws {
    let before = await watches()
    sampleCPU()
    try fleet.restart()
    try await waitForRenewals()
    try await wait(for: "simulators") { try fleet.isRunning() ? 0 : 1 }
    try await wait(for: "watches") { max(0, before * 95 / 100 - (await watches())) }
    // A node that fell silent during the restart is only counted once it renews again.
    try await waitForRenewals()
  }

  private func waitForRenewals() async throws {
    let now = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
    try await wait(for: "Lease renewals") { size.nodes - leases.count(after: now) }
  }

  private func phase(_ name: String, _ body: () async throws -> Void) async throws {
    progress(name)
    _ = leases.takeLongestGap()
    let (start, before) = (ContinuousClock.now, sampleCPU())
    try await body()
    let (seconds, after) = ((.now - start) / .seconds(1), sampleCPU())
    let (own, others) = (after.servers - before.servers, after.others - before.others)
    let gap = leases.takeLongestGap() / .seconds(1)
    report.add(name, "time", seconds, "s")
    report.add(name, "CPU of the servers", own, "s")
    report.add(name, "servers' share of the CPU", 100 * own / (own + others), "%")
    if gap > 0 { report.add(name, "longest time between Lease renewals", gap, "s") }
    report.add(name, "memory of the servers", ProcessFigures.of(servers).residentMegabytes, "MB")
    progress(
      "\(name): \(figure(seconds)) s; CPU: servers \(figure(own)) s, others \(figure(others)) s; "
        + "longest Lease gap \(figure(gap)) s; \(readiness.turnedNotReady) nodes turned NotReady")
  }

  /// Polls until `pending` returns 0. Throws if a simulator exits or the count stalls.
  private func wait(for label: String, pending: () async throws -> Int) async throws {
    var last = (count: 0, time: ContinuousClock.now)
    var printed = ContinuousClock.now
    while case let count = try await pending(), count > 0 {
      try fleet.checkProcesses()
      if count != last.count { last = (count, .now) }
      guard .now - last.time < Self.stallLimit else {
        try cluster.checkProcesses()
        throw HollowCluster.Failure(
          description: "stalled while waiting for \(label); try fewer --nodes")
      }
      if .now - printed > .seconds(10) {
        printed = .now
        progress("waiting for \(label)" + (count > 1 ? ": \(count) left" : ""))
      }
      try await Task.sleep(for: .milliseconds(250))
    }
  }
}
