import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench recovery`.
struct BenchRecoveryCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "recovery",
    abstract: "Measure how long an overload outlasts a pause of all servers.",
    discussion: """
      Limits each of three servers to twice the idle CPU of the busiest, under the workers of \
      `bench nodes`, and pauses them. The time runs until the end of the first ten seconds in which \
      five new clients each write within two seconds, at most half of the workers connect, and all \
      are Ready. Exits with status 1 after three minutes. Needs root and the cpu controller of \
      cgroups.
      """)

  @Option(help: "Number of workers.")
  var workers: Int = 200
  @Option(help: "Length of the pause, in seconds.")
  var pause: Int = 20
  @Option(help: "An executable of 0.6.0 or later, whose idle CPU sets the limit instead.")
  var old: String?
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (10...5_000).contains(workers), (1...600).contains(pause) else {
      throw ValidationError("--workers must be 10 to 5000, --pause 1 to 600")
    }
    if let old, !FileManager.default.isExecutableFile(atPath: old) {
      throw ValidationError("--old: \(old) is not an executable file; check the path")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = RecoveryBench(
        binary: BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
      (bench.workers, bench.pauseSeconds, bench.baseline) = (workers, pause, old)
      do { try await bench.run() } catch {
        try bench.report.publish(targets: bench.targets, jsonPath: json)
        throw error
      }
      try bench.report.publish(targets: bench.targets, jsonPath: json)
    }
  }
}
