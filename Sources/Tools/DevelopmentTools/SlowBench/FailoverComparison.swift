import ChildProcesses
import ClusterTools
import Foundation

/// Compares the failover of two clusters in alternating rounds, after SIGKILL and after SIGSTOP.
struct FailoverComparison: Sendable {
  /// Causes one failover, restores the cluster, and returns the milliseconds to the first write.
  typealias Round = (FailoverDrill.Fault) async throws -> Double

  let rounds: Int

  /// Runs the drill of `cluster kill-leader` on healthy clusters of two builds.
  func compare(new: SlowTaffrail, old: SlowTaffrail) async throws -> [BenchTarget] {
    var endpoints: [ChildProcess] = []
    defer { for endpoint in endpoints { endpoint.killAndWait() } }
    for cluster in [new, old] { endpoints.append(try cluster.servers.startEndpoint()) }
    return try await compare(
      "new / old", [new, old], { try await drill(new, $0) }, with: { try await drill(old, $0) })
  }

  /// Slows the disk of one follower of `slowed`, and times the failover among the other servers.
  func compare(slowed: SlowTaffrail, healthy: SlowTaffrail) async throws -> [BenchTarget] {
    let leader = try await slowed.leader(among: slowed.ids).id
    let slow = SlowTrial<SlowTaffrail>.follower(of: leader, in: slowed.ids)
    slowed.network.impose(
      SlowFault.syncFollower.condition(servers: slowed.ids, leader: leader, follower: slow))
    return try await compare(
      "one slow of five / none", [slowed, healthy],
      { try await failOver(slowed, among: slowed.ids.filter { $0 != slow }, $0) },
      with: { try await failOver(healthy, among: healthy.ids, $0) })
  }

  private func compare(
    _ name: String, _ clusters: [SlowTaffrail], _ subject: Round, with reference: Round
  ) async throws -> [BenchTarget] {
    var targets: [BenchTarget] = []
    for (fault, signal) in [(FailoverDrill.Fault.kill, "SIGKILL"), (.silence, "SIGSTOP")] {
      var (times, references): ([Double], [Double]) = ([], [])
      for _ in 0..<rounds {
        try await waitUntilQuiet(clusters)
        times.append(try await subject(fault))
        try await waitUntilQuiet(clusters)
        references.append(try await reference(fault))
      }
      let (time, base) = (LatencySummary.median(times), LatencySummary.median(references))
      targets.append(
        BenchTarget(
          name: "failover after \(signal), \(name): \(figure(time)) / \(figure(base)) ms",
          value: time / base, bound: .atMost(1.5)))
    }
    if let crash = clusters.flatMap(\.crashes).first { throw SlowFailure(description: crash) }
    return targets
  }

  private func drill(_ cluster: SlowTaffrail, _ fault: FailoverDrill.Fault) async throws -> Double {
    let clients = try cluster.servers.clusterClients()
    defer { clients.shutDown() }
    _ = try await waitFor("endpoint") { try await clients.endpoint.version() }
    let leader = try await cluster.leader(among: cluster.ids).id
    try await cluster.moveLeases(to: leader)
    let report = try await FailoverDrill(clients: clients, fault: fault, awaitsReturn: false)
      .run { _ in }
    guard report.violations.isEmpty else {
      throw SlowFailure(description: report.violations.joined(separator: "; "))
    }
    if fault == .kill { try cluster.servers.restart(leader) }
    try await cluster.waitForWrites(at: [leader])
    return report.failoverMilliseconds
  }

  private func failOver(_ cluster: SlowTaffrail, among ids: [Int], _ fault: FailoverDrill.Fault)
    async throws -> Double
  {
    let leader = try await cluster.leader(among: ids).id
    // The slow server is then in the middle of a sync.
    try await cluster.waitForWrites(at: [leader])
    let start = ContinuousClock.now
    cluster.servers.signal(leader, fault == .kill ? SIGKILL : SIGSTOP)
    // A write must not reach the leader before the signal does.
    try await Task.sleep(for: .milliseconds(1))
    let time = try await cluster.firstWrite(at: ids.filter { $0 != leader }, since: start)
    if fault == .kill {
      try cluster.servers.restart(leader)
    } else {
      cluster.servers.signal(leader, SIGCONT)
    }
    try await cluster.waitForWrites(at: [leader])
    return time / .milliseconds(1)
  }

  /// Waits up to five seconds for a restarted server to fill its caches, which keeps a core busy.
  private func waitUntilQuiet(_ clusters: [SlowTaffrail]) async throws {
    let processes = clusters.flatMap(\.processes)
    for _ in 0..<20 {
      let before = ProcessFigures.of(processes).cpuSeconds
      try await Task.sleep(for: .milliseconds(250))
      if ProcessFigures.of(processes).cpuSeconds - before < 0.1 { return }
    }
  }
}
