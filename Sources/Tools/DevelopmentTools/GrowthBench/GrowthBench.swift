/// Measures the server's CPU time for the same work in a usual cluster and in one ten times as full.
public struct GrowthBench {
  public static let scenarioNames: [String] = GrowthScenario.all.map(\.name)

  private static let factor: Int = 10
  private static let ratioLimit: Double = 2
  private static let podsPerNode: Int = 100
  private static let part: String = "growth"

  /// The names of the scenarios to run.
  public var scenarios: Set<String> = Set(scenarioNames)
  /// Multiplies the number of items in both clusters.
  public var scale: Double = 1
  /// The measurements per cluster size, of which the median counts.
  public var rounds: Int = 3
  /// The items that one measurement adds and deletes.
  public var items: Int = 8

  public private(set) var report: BenchReport = BenchReport()
  public private(set) var targets: [BenchTarget] = []

  private let binary: String
  private let directory: String
  private let progress: @Sendable (String) -> Void

  /// - Parameter directory: Holds each scenario's server data, and is removed afterwards.
  public init(binary: String, directory: String, progress: @escaping @Sendable (String) -> Void) {
    self.binary = binary
    self.directory = directory
    self.progress = progress
  }

  /// Runs each scenario on a new server. A failed scenario does not stop the others.
  ///
  /// - Throws: At the end, if any scenario failed.
  public mutating func run() async throws {
    var failed: [String] = []
    for scenario in GrowthScenario.all where scenarios.contains(scenario.name) {
      let count = max(1, Int(Double(scenario.usualCount) * scale))
      do {
        let (usual, full) = try await measure(scenario, usualCount: count)
        record(scenario, usualCount: count, usual: usual, full: full)
      } catch {
        try Task.checkCancellation()
        progress("\(scenario.name) failed: \(error)")
        failed.append(scenario.name)
      }
    }
    guard !failed.isEmpty else { return }
    throw HollowCluster.Failure(
      description: "scenarios failed with the errors above; repeat them with --scenarios "
        + failed.joined(separator: ","))
  }

  private func measure(_ scenario: GrowthScenario, usualCount: Int) async throws
    -> (usual: GrowthDriver.Measurement, full: GrowthDriver.Measurement)
  {
    let fullCount = usualCount * Self.factor
    let pods = (fullCount + items) * scenario.podsPerItem
    let nodes = scenario.nodes ?? (pods + Self.podsPerNode - 1) / Self.podsPerNode
    return try await HollowCluster.run(
      .standalone, nodes: nodes, binary: binary, directory: directory
    ) { cluster, client, _ in
      try await GrowthDriver.run(administrator: client, processes: cluster.controlPlaneProcesses) {
        driver in
        var next = fullCount
        func add(_ count: Int) async throws -> GrowthDriver.Measurement {
          next += count
          return try await driver.addAndDelete(next - count..<next, of: scenario)
        }
        func measure(afterFilling numbers: Range<Int>) async throws -> GrowthDriver.Measurement {
          try await driver.fill(numbers, with: scenario.filler)
          // The first item pays for caches that are built on first use.
          _ = try await add(1)
          var results: [GrowthDriver.Measurement] = []
          for _ in 0..<rounds { results.append(try await add(items)) }
          return GrowthDriver.Measurement(
            cpuSeconds: results.map(\.cpuSeconds).sorted()[rounds / 2],
            readySeconds: results.map(\.readySeconds).max() ?? 0)
        }
        try await driver.perform(scenario.setup)
        let usual = try await measure(afterFilling: 0..<usualCount)
        return (usual, try await measure(afterFilling: usualCount..<fullCount))
      }
    }
  }

  private mutating func record(
    _ scenario: GrowthScenario, usualCount: Int, usual: GrowthDriver.Measurement,
    full: GrowthDriver.Measurement
  ) {
    let fullCount = usualCount * Self.factor
    for (count, result) in [(usualCount, usual), (fullCount, full)] {
      report.add(
        Self.part, "\(scenario.name) among \(count): CPU", result.cpuSeconds * 1e3, "ms each")
    }
    let ratio = full.cpuSeconds / max(usual.cpuSeconds, 1e-9)
    let name = "\(scenario.name): CPU among \(fullCount) / among \(usualCount)"
    report.add(Self.part, name, ratio, "ratio")
    targets.append(BenchTarget(name: name, value: ratio, bound: .atMost(Self.ratioLimit)))
    progress("\(name): \(BenchReport.ratio(ratio))")
    guard let limit = scenario.readyLimitSeconds else { return }
    let ready = "\(scenario.name) among \(fullCount): seconds until ready, maximum"
    report.add(Self.part, ready, full.readySeconds, "s")
    targets.append(BenchTarget(name: ready, value: full.readySeconds, bound: .atMost(limit)))
  }
}
