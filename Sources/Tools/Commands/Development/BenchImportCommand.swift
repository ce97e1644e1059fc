import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench import`.
struct BenchImportCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "import",
    abstract: "Compare the time of `import` with that of listing the cluster once.",
    discussion: """
      Fills a kube-apiserver with running pods; it and etcd must be in PATH. The baseline reads \
      every listable resource once, one after the other, and parses it with the client that \
      `import` uses. An import should take at most three baselines.
      """)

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

  private func bench() throws -> ImportBench {
    guard (1...15).contains(rounds) else { throw ValidationError("--rounds must be 1 to 15") }
    guard let workload = BenchWorkload(parsing: workload) else {
      throw ValidationError("--workload takes DEPLOYMENTSxREPLICAS, such as 200x50")
    }
    return ImportBench(
      binary: BenchCommand.Run.binary,
      directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())",
      workload: workload, rounds: rounds
    ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
  }
}
