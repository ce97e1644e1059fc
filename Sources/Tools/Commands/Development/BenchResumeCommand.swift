import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench resume`.
struct BenchResumeCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "resume",
    abstract: "Measure a mass resume of nodes' pod watches against each node listing its pods.",
    discussion: """
      Reports the CPU time of a standalone server, for watches that start inside the event window \
      and before it.
      """)

  @Option(help: "Number of nodes, each with one watch.")
  var nodes: Int = 500
  @Option(help: "Number of pods.")
  var pods: Int = 10_000
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (1...10_000).contains(nodes), (nodes...200_000).contains(pods) else {
      throw ValidationError("--nodes must be 1 to 10000, and --pods from that to 200000")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      let (report, targets) = try await ResumeBench(
        binary: BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())",
        nodes: nodes, pods: pods
      ).run()
      try report.publish(targets: targets, jsonPath: json)
    }
  }
}
