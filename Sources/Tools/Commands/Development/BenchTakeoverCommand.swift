import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench takeover`.
struct BenchTakeoverCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "takeover",
    abstract: "Measure how soon reconciling resumes after the Lease holder fails.",
    discussion: """
      Starts three servers with hollow nodes and pods, and kills or stops the server that runs the \
      controllers and the scheduler. The store gap ends when a Deployment is scaled through another \
      server, the reconcile gap when its first new pod exists. Reports medians.
      """)

  @Option(help: "Number of running pods, in Deployments of 50.")
  var pods: Int = 50_000
  @Option(help: "Number of hollow nodes.")
  var nodes: Int = 1_000
  @Option(help: "Number of takeovers per kind of fault.")
  var rounds: Int = 3
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (1...1_000_000).contains(pods), (1...10_000).contains(nodes), (1...100).contains(rounds)
    else {
      throw ValidationError("--pods must be 1 to 1000000, --nodes 1 to 10000, --rounds 1 to 100")
    }
    // Each round leaves three Deployments of eight pods.
    let needed = (pods + 24 * rounds + 109) / 110
    guard nodes >= needed else {
      throw ValidationError("a node holds 110 pods; raise --nodes to \(needed) or lower --pods")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = TakeoverBench(
        binary: BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
      (bench.pods, bench.nodes, bench.rounds) = (pods, nodes, rounds)
      try await bench.run()
      try bench.report.publish(targets: bench.targets, jsonPath: json)
    }
  }
}
