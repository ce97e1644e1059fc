import ClusterTools
import Foundation
import KubernetesClient
import KubernetesCore

/// The phases of one run of `NodeBench`.
final class NodeBenchRun {
  private static let certificateRequests: String =
    "/apis/certificates.k8s.io/v1/certificatesigningrequests"

  let size: NodeBench.Size
  let fleet: NodeFleet
  let client: HTTPSClient
  let workload: NodeBenchWorkload
  let progress: @Sendable (String) -> Void
  var report: BenchReport = BenchReport()
  var targets: [BenchTarget] = []

  let cluster: HollowCluster
  let clients: ClusterClients
  let readiness: NodeReadiness
  let leases: LeaseRenewals
  private var serverLedger: CPULedger = CPULedger()
  private var otherLedger: CPULedger = CPULedger()
  /// Names the present phase in the error of a stall.
  private var phaseName: String = "setup"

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
    let (start, before) = (ContinuousClock.now, sampleCPU())
    defer { _ = addUsage(of: "whole run", since: start, before) }
    try await workload.prepare()
    if size.skipped.contains(.costs) {
      try await phase("fill, nodes") { try await addNodes(size.nodes) }
      try await phase("fill, pods") { try await addPods(0..<size.deployments) }
    } else {
      try await fillAndMeasureCosts()
    }
    report.add("per node", "watches", Double(await watches()) / Double(size.nodes), "watches")
    if !size.skipped.contains(.rollout) { try await phase("rollout", rollOut) }
    if !size.skipped.contains(.kill) {
      phaseName = "leader kill"
      let leader = try await moveLeasesToLeader()
      try await phase("leader kill") { try await kill(leader) }
      try cluster.restart(server: leader)
      try await wait(for: "servers") { await clients.status().replicas.count { $0.answer == nil } }
    }
    if size.skipped.contains(.restart) {
      // A node that has fallen silent must not pass because the run ends first.
      phaseName = "last renewals"
      try await waitForRenewals()
      try await verifyReadiness()
    } else {
      try await phase("restart of all nodes", restartNodes)
    }
  }

  private func fillAndMeasureCosts() async throws {
    let first = 0..<max(1, size.deployments / 10)
    try await addNodes(max(1, size.nodes / 10))
    try await addPods(first)
    let small = try await measureCosts(deployments: first.count)
    try await phase("fill, nodes") { try await addNodes(size.nodes) }
    let withNodes = try await measureIdle(deployments: first.count)
    try await phase("fill, pods") { try await addPods(first.upperBound..<size.deployments) }
    let full = try await measureCosts(deployments: size.deployments)
    addCosts(small: small, withNodes: withNodes, full: full)
  }

  /// Returns the number of open watches on the servers that respond.
  func watches() async -> Int { await sum(of: "apiserver_longrunning_requests") }

  /// Returns the sum of a metric with labels over the servers that respond.
  func sum(of metric: String) async -> Int {
    var count = 0
    for client in clients.servers.compactMap(\.reachableClient) {
      let body = (try? await client.raw(method: "GET", path: "/metrics").body) ?? []
      let prefix = "\(metric){".utf8
      for line in body.split(separator: UInt8(ascii: "\n")) where line.starts(with: prefix) {
        let value = line.split(separator: UInt8(ascii: " ")).last ?? []
        count += Int(String(decoding: value, as: UTF8.self)) ?? 0
      }
    }
    return count
  }

  func addNodes(_ total: Int) async throws {
    while fleet.count < total {
      try await fleet.addGroup(upTo: total)
      try await waitForSimulator(of: fleet.groupCount - 1)
    }
    // They would count as memory of the nodes, but are removed within an hour.
    _ = try await NodeBenchWorkload.retrying {
      try await client.raw(method: "DELETE", path: Self.certificateRequests)
    }
    try await wait(for: "nodes") { total - readiness.schedulable }
  }

  private func waitForSimulator(of group: Int) async throws {
    try await wait(for: "the nodes of group \(group + 1) to register and sync") {
      fleet.pendingSteps(ofGroup: group)
    }
  }

  /// Creates the Services last, so that each EndpointSlice is written once.
  private func addPods(_ numbers: Range<Int>) async throws {
    try await workload.createDeployments(numbers)
    // A busy controller creates the pods of all ReplicaSets before it updates the first status.
    try await wait(for: "pods to be created") {
      numbers.upperBound * size.replicas - (try await workload.podCount())
    }
    try await wait(for: "pods") { workload.pendingPods(of: numbers, generation: 1) }
    try await workload.createServices(numbers)
    try await waitForEndpoints(numbers)
  }

  /// Ends when the EndpointSlices are complete, and have been sent to every node.
  private func waitForEndpoints(_ numbers: Range<Int>) async throws {
    var pending = numbers
    try await wait(for: "EndpointSlices") {
      pending = try await workload.pendingServices(pending)
      return pending.count
    }
    try await wait(for: "EndpointSlices to reach the nodes") {
      await sum(of: "taffrail_peer_view_pending_changes")
    }
  }

  private func rollOut() async throws {
    let numbers = 0..<size.updated
    try await workload.update(numbers)
    try await wait(for: "pods") { workload.pendingPods(of: numbers, generation: 2) }
    try await waitForEndpoints(numbers)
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

  /// Restarts one group after another. Ends when every node has registered, filled its informers
  /// and renewed its Lease.
  private func restartNodes() async throws {
    let before = await watches()
    for group in 0..<fleet.groupCount {
      sampleCPU()
      try fleet.restart(group: group)
      try await waitForSimulator(of: group)
    }
    try await wait(for: "watches") { max(0, before * 95 / 100 - (await watches())) }
    // A node that fell silent during the restart is only counted once it renews again.
    try await waitForRenewals()
  }

  private func waitForRenewals() async throws {
    let now = Timestamp(milliseconds: Int64(Date().timeIntervalSince1970 * 1_000))
    try await wait(for: "Lease renewals") { size.nodes - leases.count(after: now) }
  }

  /// Runs a phase, and reports its figures also if it fails.
  private func phase(_ name: String, _ body: () async throws -> Void) async throws {
    progress(name)
    phaseName = name
    _ = leases.takeLongestGap()
    let (start, before) = (ContinuousClock.now, sampleCPU())
    var label = name + " (unfinished)"
    let notReady = readiness.turnedNotReady
    defer {
      targets.append(
        BenchTarget(
          name: "\(name): nodes that turned NotReady",
          value: Double(readiness.turnedNotReady - notReady), bound: .atMost(0),
          isFinished: label == name))
      let usage = addUsage(of: label, since: start, before)
      let gap = leases.takeLongestGap() / .seconds(1)
      if gap > 0 { report.add(label, "longest time between Lease renewals", gap, "s") }
      report.add(label, "memory of the servers", ProcessFigures.of(servers).residentMegabytes, "MB")
      progress(
        "\(label): \(usage); longest Lease gap \(figure(gap)) s; "
          + "\(readiness.turnedNotReady) nodes turned NotReady")
    }
    try await body()
    try await verifyReadiness()
    label = name
  }

  /// Lists the nodes, because a watch of busy servers can lag, or skip changes by a relist.
  func verifyReadiness() async throws {
    let nodes = try await NodeBenchWorkload.retrying {
      try await client.list(.nodes, namespace: nil, options: ListOptions())
    }
    readiness.verify(nodes.items)
  }

  /// Reports the time and the CPU since `start`, and returns them as text.
  private func addUsage(
    of name: String, since start: ContinuousClock.Instant,
    _ before: (servers: Double, others: Double)
  ) -> String {
    let (seconds, after) = ((.now - start) / .seconds(1), sampleCPU())
    let (own, others) = (after.servers - before.servers, after.others - before.others)
    report.add(name, "time", seconds, "s")
    report.add(name, "CPU of the servers", own, "s")
    report.add(name, "servers' share of the CPU", 100 * own / max(own + others, 1e-9), "%")
    return "\(figure(seconds)) s; CPU: servers \(figure(own)) s, others \(figure(others)) s"
  }

  /// Polls until `pending` returns 0. Throws if a simulator exits or the count stalls.
  private func wait(for label: String, pending: () async throws -> Int) async throws {
    let start = ContinuousClock.now
    var (printed, detector) = (start, StallDetector())
    while case let count = try await pending(), count > 0 {
      try fleet.checkProcesses()
      if detector.isStalled(pending: count, elapsed: .now - start) {
        try cluster.checkProcesses()
        throw HollowCluster.Failure(
          description:
            "no progress for \(StallDetector.limit.components.seconds) s in \"\(phaseName)\", "
            + "waiting for \(label) (\(count) left, \(fleet.count) nodes started); "
            + "try fewer --nodes or --pods")
      }
      if .now - printed > .seconds(10) {
        printed = .now
        progress("waiting for \(label)" + (count > 1 ? ": \(count) left" : ""))
      }
      try await Task.sleep(for: .milliseconds(250))
    }
  }
}
