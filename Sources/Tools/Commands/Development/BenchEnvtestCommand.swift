import ArgumentParser
import DevelopmentTools
import Foundation
import LogTools
import TestAssets

/// `taffrail bench envtest`.
struct BenchEnvtestCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "envtest",
    abstract: "Compare envtest's start time and a suite's duration with kube-apiserver's.")

  @Option(help: ArgumentHelp("Directory with etcd and kube-apiserver.", valueName: "directory"))
  var upstream: String
  @Option(help: "Number of runs with each set of assets.")
  var runs: Int = 5
  @Argument(parsing: .postTerminator, help: "Command that runs an envtest suite.")
  var suite: [String] = []

  func validate() throws {
    guard (1...100).contains(runs) else { throw ValidationError("--runs must be 1 to 100") }
    for name in ["etcd", "kube-apiserver"] where access("\(upstream)/\(name)", X_OK) != 0 {
      throw ValidationError("\(upstream) has no executable \(name)")
    }
  }

  func run() async throws {
    try await Signals.unlessStopped {
      let scratch = FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      defer { try? FileManager.default.removeItem(atPath: scratch) }
      try AssetDirectory.write(to: scratch + "/assets", executable: BenchCommand.Run.binary)
      let table = try await EnvtestBench(
        assets: scratch + "/assets", upstream: URL(fileURLWithPath: upstream).path,
        scratch: scratch, runs: runs, suite: suite
      ).run { LogOutput.note("  \($0)") }.table()
      print(ColumnText.render(header: table.header, rows: table.rows), terminator: "")
    }
  }
}
