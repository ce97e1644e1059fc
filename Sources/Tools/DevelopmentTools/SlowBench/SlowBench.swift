import ChildProcesses
import EtcdStore
import Foundation

/// Measures Taffrail beside etcd on slow disks and links, and compares failovers.
///
/// It must run as root in network and process namespaces of its own; see `TortureNetwork`.
public struct SlowBench: Sendable {
  public struct Outcome: Sendable {
    public var results: [SlowResult] = []
    public var targets: [BenchTarget] = []
    /// The errors of rows that have no result.
    var errors: [String] = []

    /// One sentence for each requirement that is missed.
    public var failures: [String] {
      results.flatMap(\.failures) + targets.filter { !$0.isMet }.map(\.name) + errors
    }
  }

  /// The rows that compare failovers. They run alone, because they measure milliseconds.
  private enum Comparison: String, CaseIterable {
    case fiveServers = "five-servers"
    case oldFailover = "old-failover"
  }

  public static let allRows: [String] =
    SlowScenario.all.map(\.name) + Comparison.allCases.map(\.rawValue)
  public static let rowsWithOldBinary: [String] =
    SlowScenario.all.filter { $0.mixedLeader != nil }.map(\.name) + [
      Comparison.oldFailover.rawValue
    ]
  private static let maximumMegabytes: Double = 2_000

  public var rows: [String] = SlowBench.allRows
  /// The number of scenarios that run at once.
  public var jobs: Int = 5
  /// The number of failovers in each median of a comparison.
  public var rounds: Int = 11

  private let binary: String
  private let oldBinary: String
  private let directory: String
  private let progress: @Sendable (String) -> Void

  /// - Parameter directory: Must exist. The caller removes it.
  public init(
    binary: String, oldBinary: String, directory: String,
    progress: @escaping @Sendable (String) -> Void
  ) {
    self.binary = binary
    self.oldBinary = oldBinary
    self.directory = directory
    self.progress = progress
  }

  public func run() async throws -> Outcome {
    var outcome = Outcome()
    for (name, result) in try await runScenarios() {
      do { outcome.results.append(try result.get()) } catch {
        outcome.errors.append("\(name): \(error)")
      }
    }
    for comparison in Comparison.allCases where rows.contains(comparison.rawValue) {
      try Task.checkCancellation()
      progress("\(comparison.rawValue): started")
      do { outcome.targets += try await run(comparison) } catch {
        outcome.errors.append("\(comparison.rawValue): \(error)")
      }
    }
    try Task.checkCancellation()
    return outcome
  }

  private func runScenarios() async throws -> [(String, Result<SlowResult, any Error>)] {
    let scenarios = SlowScenario.all.filter { rows.contains($0.name) }
    guard !scenarios.isEmpty else { return [] }
    let etcd = try EtcdCluster.binary()
    progress(EtcdCluster.version(etcd))
    var results: [String: Result<SlowResult, any Error>] = [:]
    await withTaskGroup(of: (String, Result<SlowResult, any Error>).self) { group in
      for (index, scenario) in scenarios.enumerated() {
        if index >= jobs, let (name, result) = await group.next() { results[name] = result }
        _ = group.addTaskUnlessCancelled {
          progress("\(scenario.name): started")
          defer { progress("\(scenario.name): ended") }
          do {
            async let taffrail = measureTaffrail(scenario)
            async let peer = measureEtcd(scenario, binary: etcd)
            let result = try await SlowResult(scenario: scenario, taffrail: taffrail, etcd: peer)
            return (scenario.name, .success(result))
          } catch {
            return (scenario.name, .failure(error))
          }
        }
      }
      for await (name, result) in group { results[name] = result }
    }
    return scenarios.compactMap { scenario in results[scenario.name].map { (scenario.name, $0) } }
  }

  private func measureTaffrail(_ scenario: SlowScenario) async throws -> SlowResult.Measurement {
    let binaries = scenario.binaries(new: binary, old: oldBinary)
    return try await withTaffrail(binaries, row: scenario.name) { cluster in
      var leader = try await cluster.leader(among: cluster.ids)
      if scenario.mixedLeader != nil, leader.id == cluster.ids.last {
        let others = Array(cluster.ids.dropLast())
        cluster.kill(leader.id)
        try await cluster.waitForWrites(at: others)
        try cluster.servers.start(leader.id)
        try await cluster.waitForWrites(at: [leader.id])
        leader = try await cluster.leader(among: others)
      }
      // The fault hits the controllers too.
      let follower = SlowTrial<SlowTaffrail>.follower(of: leader.id, in: cluster.ids)
      let slowsFollower = scenario.fault == .syncFollower || scenario.fault == .delayFollower
      try await cluster.moveLeases(to: slowsFollower ? follower : leader.id)
      var trial = SlowTrial(scenario, on: cluster)
      trial.deploy = { try await cluster.deploy(at: $0) }
      return await trial.run(leader: leader)
    }
  }

  private func measureEtcd(_ scenario: SlowScenario, binary: String) async throws
    -> SlowResult.Measurement
  {
    try await withStore(servers: scenario.servers, row: scenario.name, role: 1) {
      try SlowEtcd(binary: binary, count: scenario.servers, network: $0, directory: $1)
    } body: { cluster in
      var trial = SlowTrial(scenario, on: cluster)
      var result = await trial.run(leader: try await cluster.leader(among: cluster.ids))
      // etcd reports the term of its last applied entry, which failed elections do not raise.
      if result.failover == nil { result.electionsAfterKill = nil }
      return result
    }
  }

  private func run(_ comparison: Comparison) async throws -> [BenchTarget] {
    let (row, failovers) = (comparison.rawValue, FailoverComparison(rounds: rounds))
    let (count, reference) = comparison == .fiveServers ? (5, binary) : (3, oldBinary)
    return try await withTaffrail(Array(repeating: binary, count: count), row: row) { first in
      try await withTaffrail(Array(repeating: reference, count: count), row: row, role: 1) {
        switch comparison {
        case .fiveServers: try await failovers.compare(slowed: first, healthy: $0)
        case .oldFailover: try await failovers.compare(new: first, old: $0)
        }
      }
    }
  }

  private func withTaffrail<Value: Sendable>(
    _ binaries: [String], row: String, role: Int = 0,
    body: @escaping @Sendable (SlowTaffrail) async throws -> Value
  ) async throws -> Value {
    try await withStore(
      servers: binaries.count, row: row, role: role,
      start: { try SlowTaffrail(binaries: binaries, network: $0, directory: $1) }, body: body)
  }

  /// Runs `body` on a new healthy cluster, within limits of time and memory, and then removes it.
  ///
  /// - Parameter role: 0 for the row's subject, and 1 for its reference.
  private func withStore<Store: SlowStore, Value: Sendable>(
    servers: Int, row: String, role: Int,
    start: @escaping @Sendable (TortureNetwork, _ directory: String) throws -> Store,
    body: @escaping @Sendable (Store) async throws -> Value
  ) async throws -> Value {
    let path = "\(directory)/\(row)-\(role)"
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
    defer { try? FileManager.default.removeItem(atPath: path) }
    // Setting up blocks, which would delay the requests of other rows.
    let network: TortureNetwork = try await OwnThread.value {
      guard row != Comparison.oldFailover.rawValue else { return .loopback }
      let subnet = 2 * (Self.allRows.firstIndex(of: row) ?? 0) + role
      return try .namespaces(servers: Array(1...servers), subnet: subnet, canSlow: true)
    }
    defer { network.links?.stop() }
    let store = try await OwnThread.value { try start(network, path) }
    defer { store.stop() }
    let seconds = Comparison(rawValue: row) == nil ? 300 : 120 + 30 * rounds
    return try await withThrowingTaskGroup(of: Value.self) { group in
      group.addTask {
        try await store.waitForWrites(at: store.ids)
        return try await body(store)
      }
      group.addTask {
        for _ in 0..<seconds {
          try await Task.sleep(for: .seconds(1))
          if ProcessFigures.of(store.processes).residentMegabytes > Self.maximumMegabytes {
            throw SlowFailure(description: "a cluster took over \(Self.maximumMegabytes) MB")
          }
        }
        throw SlowFailure(description: "no result in \(seconds) s")
      }
      defer { group.cancelAll() }
      guard let value = try await group.next() else { throw CancellationError() }
      return value
    }
  }
}
