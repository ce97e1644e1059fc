import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench growth`.
struct BenchGrowthCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "growth",
    abstract: "Measure whether the cost of a change grows with the size of the cluster.",
    discussion: """
      Each scenario starts a server with all controllers, and measures its CPU time for adding and \
      deleting objects in a usual cluster and in one ten times as full. The ratio should stay \
      under 2. The scenarios are \(GrowthBench.scenarioNames.joined(separator: ", ")).
      """)

  @Option(help: "Comma-separated scenarios to run, or all.")
  var scenarios: String = "all"
  @Option(help: "Factor for the number of objects in both clusters.")
  var scale: Double = 1
  @Option(help: "Number of measurements per cluster size; the median counts.")
  var rounds: Int = 3
  @Option(help: "Number of items that one measurement adds and deletes.")
  var items: Int = 8
  @Option(help: "The taffrail executable to measure (default: this one).")
  var binary: String?
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (0.001...10).contains(scale), (1...15).contains(rounds), (1...50).contains(items) else {
      throw ValidationError("--scale must be 0.001 to 10, --rounds 1 to 15, --items 1 to 50")
    }
    if let binary, !FileManager.default.isExecutableFile(atPath: binary) {
      throw ValidationError("--binary: \(binary) is not an executable file; check the path")
    }
    _ = try selection()
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = GrowthBench(
        binary: binary ?? BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
      bench.scenarios = try selection()
      (bench.scale, bench.rounds, bench.items) = (scale, rounds, items)
      do { try await bench.run() } catch {
        try bench.report.publish(targets: bench.targets, jsonPath: json)
        throw error
      }
      try bench.report.publish(targets: bench.targets, jsonPath: json)
    }
  }

  private func selection() throws -> Set<String> {
    let all = GrowthBench.scenarioNames
    if scenarios == "all" { return Set(all) }
    let names = scenarios.split(separator: ",", omittingEmptySubsequences: false).map(String.init)
    if let unknown = names.first(where: { !all.contains($0) }) {
      throw ValidationError(
        "--scenarios: unknown scenario '\(unknown)'; choose from " + all.joined(separator: ", "))
    }
    return Set(names)
  }
}
