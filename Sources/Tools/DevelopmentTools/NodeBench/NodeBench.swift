/// Measures three servers under hollow nodes that have the API traffic of real kubelets.
public struct NodeBench: Sendable {
  /// The parts of a run that can be skipped.
  public enum Phase: String, Sendable, CaseIterable {
    case costs, rollout, kill, restart
  }

  public struct Size: Sendable {
    public var nodes: Int
    /// One Service each.
    public var deployments: Int
    public var replicas: Int
    /// The number of Deployments that the rollout updates.
    public var updated: Int
    /// The length of each measurement of a cost.
    public var windowSeconds: Int
    /// The number of nodes that join or restart per second, at most.
    public var joinRate: Int = 100
    /// The number of nodes that restart together. They must be back within the grace period.
    public var groupSize: Int = 500
    public var skipped: Set<Phase> = []

    public init(nodes: Int, deployments: Int, replicas: Int, updated: Int, windowSeconds: Int) {
      (self.nodes, self.deployments, self.replicas) = (nodes, deployments, replicas)
      (self.updated, self.windowSeconds) = (updated, windowSeconds)
    }
  }

  private static let targetNodes: Int = 3_000

  public private(set) var report: BenchReport = BenchReport()
  public private(set) var targets: [BenchTarget] = []
  /// The number of nodes that ever stopped being Ready.
  public private(set) var turnedNotReady: Int = 0

  private let binary: String
  private let directory: String
  private let progress: @Sendable (String) -> Void

  public init(binary: String, directory: String, progress: @escaping @Sendable (String) -> Void) {
    self.binary = binary
    self.directory = directory
    self.progress = progress
  }

  /// Runs all phases. After an error, `report` has the results of those that finished.
  public mutating func run(_ size: Size) async throws {
    try await NodeBenchRun.start(size, binary: binary, directory: directory, progress: progress) {
      run in
      var isFinished = false
      defer {
        (turnedNotReady, report) = (run.readiness.turnedNotReady, run.report)
        targets =
          [
            BenchTarget(
              name: "nodes that turned NotReady", value: Double(turnedNotReady), bound: .atMost(0),
              isFinished: isFinished)
          ] + run.targets
        if size.nodes >= Self.targetNodes, size.skipped.isSubset(of: [.costs]) {
          targets.append(
            BenchTarget(
              name: "nodes that pass every phase",
              value: isFinished && turnedNotReady == 0 ? Double(size.nodes) : 0,
              bound: .atLeast(Double(Self.targetNodes)), isFinished: isFinished))
        }
      }
      try await run.runPhases()
      isFinished = true
    }
  }
}
