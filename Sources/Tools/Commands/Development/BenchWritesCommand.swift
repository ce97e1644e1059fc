import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench writes`.
struct BenchWritesCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "writes",
    abstract: "Compare pod creation with Kubernetes, on one server and on three.",
    discussion: """
      one is a server without controllers, and one-upstream a kube-apiserver on one etcd. three is \
      three servers with controllers behind the endpoint. three-upstream is three kube-apiservers \
      behind the same endpoint, with three etcd members, kube-controller-manager and \
      kube-scheduler. The upstream programs must be in PATH.
      """)

  @Option(help: "Comma-separated set-ups to measure.")
  var setups: String = WriteBench.Setup.allCases.map(\.rawValue).joined(separator: ",")
  @Option(help: "Number of measurements per set-up; the median counts.")
  var rounds: Int = 3
  @Option(help: "Duration of a measurement, after a warm-up of half as long.")
  var seconds: Double = 5
  @Option(help: "Number of concurrent clients, each with its own connection.")
  var clients: Int = 32
  @Flag(help: "Send every create through a validating webhook that allows it.")
  var webhook: Bool = false
  @Option(help: "The taffrail executable to measure (default: this one).")
  var binary: String?
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws {
    guard (1...15).contains(rounds), (0.1...60).contains(seconds), (1...256).contains(clients)
    else {
      throw ValidationError("--rounds must be 1 to 15, --seconds 0.1 to 60, --clients 1 to 256")
    }
    if let binary, !FileManager.default.isExecutableFile(atPath: binary) {
      throw ValidationError("--binary: \(binary) is not an executable file; check the path")
    }
    _ = try selection()
  }

  func run() async throws {
    try await Signals.unlessStopped {
      var bench = WriteBench(
        binary: binary ?? BenchCommand.Run.binary,
        directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())"
      ) { FileHandle.standardError.write(Data("  \($0)\n".utf8)) }
      bench.setups = try selection()
      (bench.rounds, bench.seconds, bench.clients) = (rounds, seconds, clients)
      bench.usesWebhook = webhook
      do { try await bench.run() } catch {
        try bench.report.publish(targets: bench.targets, jsonPath: json)
        throw error
      }
      try bench.report.publish(targets: bench.targets, jsonPath: json)
    }
  }

  private func selection() throws -> Set<WriteBench.Setup> {
    Set(
      try setups.split(separator: ",", omittingEmptySubsequences: false).map { name in
        guard let setup = WriteBench.Setup(rawValue: String(name)) else {
          throw ValidationError(
            "--setups: unknown set-up '\(name)'; choose from "
              + WriteBench.Setup.allCases.map(\.rawValue).joined(separator: ", "))
        }
        return setup
      })
  }
}
