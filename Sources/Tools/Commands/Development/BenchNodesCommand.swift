import ArgumentParser
import DevelopmentTools
import Foundation

extension NodeBench.Phase: ExpressibleByArgument {}

/// `taffrail bench nodes`.
struct BenchNodesCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "nodes",
    abstract: "Measure three servers under hollow nodes with the API traffic of joined hosts.",
    discussion: """
      Fills a cluster with nodes, Deployments, their Services and a NetworkPolicy, and measures the \
      servers' cost per node, per pod and per status update. A rollout, a SIGKILL of the leader \
      and a rolling restart of all nodes follow. Exits with status 1 if a node turned NotReady, or \
      after two minutes without progress.
      """)

  @Option(help: "Number of nodes.")
  var nodes: Int = 5_000
  @Option(help: "Number of pods. Defaults to ten per node.")
  var pods: Int?
  @Option(help: "Number of Services, each with one Deployment. Defaults to one per ten nodes.")
  var services: Int?
  @Option(help: "Number of Deployments that the rollout updates. Defaults to a tenth.")
  var rollout: Int?
  @Option(help: "Seconds per measurement of a cost. Use a multiple of the Lease interval, 10.")
  var window: Int = 10
  @Option(help: "Nodes that join or restart per second, at most.")
  var joinRate: Int = 100
  @Option(help: "Nodes that join or restart together.")
  var groupSize: Int = 500
  @Option(help: "Phase to leave out. Repeatable.")
  var skip: [NodeBench.Phase] = []
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  private var size: NodeBench.Size {
    let deployments = services ?? max(1, nodes / 10)
    var size = NodeBench.Size(
      nodes: nodes, deployments: deployments, replicas: (pods ?? 10 * nodes) / deployments,
      updated: rollout ?? max(1, deployments / 10), windowSeconds: window)
    (size.joinRate, size.groupSize, size.skipped) = (joinRate, groupSize, Set(skip))
    return size
  }

  func validate() throws {
    guard (1...100_000).contains(nodes), (1...50_000).contains(services ?? 1),
      (1...600).contains(window)
    else {
      throw ValidationError("--nodes must be 1 to 100000, --services 1 to 50000, --window 1 to 600")
    }
    guard joinRate >= 25 else {
      throw ValidationError("--join-rate must be at least 25, or restarting nodes turn NotReady")
    }
    // Each group runs two processes.
    guard groupSize > (nodes - 1) / 200 else {
      throw ValidationError(
        "--group-size must be at least \((nodes + 199) / 200), for at most 200 groups")
    }
    let size = size
    guard size.replicas >= 1 else { throw ValidationError("--pods must be at least --services") }
    guard (1...size.deployments).contains(size.updated) else {
      throw ValidationError("--rollout must be 1 to the number of Services, \(size.deployments)")
    }
    // A rolling update adds a quarter to the 80 pods.
    guard size.replicas <= 80 * nodes / size.deployments,
      size.replicas <= 80 * max(1, nodes / 10) / max(1, size.deployments / 10)
    else {
      throw ValidationError(
        "more than 80 pods per node, at full size or at a tenth; raise --nodes or --services")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = NodeBench(
        binary: BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
      do {
        try await bench.run(size)
      } catch {
        try bench.report.publish(targets: bench.targets, jsonPath: json)
        throw error
      }
      try bench.report.publish(targets: bench.targets, jsonPath: json)
      if bench.turnedNotReady > 0 { throw ExitCode.failure }
    }
  }
}
