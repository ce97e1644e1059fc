import ArgumentParser
import ClusterConfiguration
import DevelopmentTools
import Foundation

/// `taffrail bench idle`.
struct BenchIdleCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "idle",
    abstract: "Measure the CPU time of a running host or local cluster.",
    discussion: """
      Counts Taffrail's own processes, without containerd and the commands that they run. It sends \
      no request. In a source checkout, `tools/bench idle` sets up the hosts too.
      """)

  @OptionGroup var options: ConfigurationOptions
  @Option(help: "Length of the measurement.")
  var seconds: Int = 60
  @Option(help: "Process to measure instead of those of the data directory. Repeatable.")
  var pid: [Int32] = []
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (1...3_600).contains(seconds) else {
      throw ValidationError("--seconds must be 1 to 3600")
    }
  }

  func run() async throws {
    try await IdleBench.run(processes: pid.isEmpty ? ownProcesses() : pid, seconds: seconds)
      .publish(targets: [], jsonPath: json)
  }

  private func ownProcesses() throws -> [Int32] {
    let directory = try options.loadLocal().home.runFolder
    let processes = ((try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? [])
      .filter { $0.hasSuffix(".pid") && !$0.hasPrefix("containerd") }
      .compactMap { ProcessIdentity.running(pidFile: "\(directory)/\($0)")?.pid }
    guard !processes.isEmpty else {
      throw ValidationError(
        "\(directory) names no running process; start the cluster, or use --pid")
    }
    return processes
  }
}
