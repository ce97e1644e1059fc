import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench plan`.
struct BenchPlanCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "plan",
    abstract: "Compare the times of `plan` and `check` with that of listing the cluster once.",
    discussion: """
      Fills a server with pods on hollow nodes. The baseline reads every listable resource once \
      through the API, one after the other, and parses it with the client that `plan` uses. The \
      change is a rolling update of one Deployment; its own time is measured on the server. A \
      plan should take at most three baselines plus that time. A check should take at most two \
      baselines, and at most twelve times as long as on a tenth of the cluster.
      """)

  @Option(help: "Number of hollow nodes.")
  var nodes: Int = 200
  @Option(help: "Deployments and replicas of each.")
  var workload: String = "200x50"
  @Option(help: "Number of measurements; the median counts.")
  var rounds: Int = 3
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws { _ = try bench() }

  func run() async throws {
    try await Signals.unlessStopped {
      let (report, targets) = try await bench().run()
      try report.publish(targets: targets, jsonPath: json)
    }
  }

  private func bench() throws -> PlanBench {
    guard (1...10_000).contains(nodes), (1...15).contains(rounds) else {
      throw ValidationError("--nodes must be 1 to 10000, --rounds 1 to 15")
    }
    guard let workload = BenchWorkload(parsing: workload) else {
      throw ValidationError("--workload takes DEPLOYMENTSxREPLICAS, such as 200x50")
    }
    guard workload.pods + workload.replicas <= nodes * 110 else {
      throw ValidationError("a node holds 110 pods; raise --nodes or lower --workload")
    }
    return PlanBench(
      binary: BenchCommand.Run.binary,
      directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())",
      nodes: nodes, workload: workload, rounds: rounds
    ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
  }
}
