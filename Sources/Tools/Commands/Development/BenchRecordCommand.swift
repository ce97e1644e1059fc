import ArgumentParser
import DevelopmentTools
import Foundation

/// `taffrail bench record`.
struct BenchRecordCommand: AsyncParsableCommand {
  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: "record",
    abstract: "Measure the recorder during a rollout on upstream's control plane.",
    discussion: """
      etcd, kube-apiserver, kube-controller-manager and kube-scheduler must be in PATH. The \
      recorder starts when all pods run on hollow nodes, sees the cluster idle, and then follows \
      a rolling update of all Deployments at once.
      """)

  @Option(help: "Deployments and replicas of each.")
  var workload: String = "200x50"
  @Option(help: "Length of the idle phase. Kubelets repeat their status every 300 seconds.")
  var idleSeconds: Int = 330
  @Option(help: "Also write the results to this file, as JSON.")
  var json: String?

  func validate() throws { _ = try bench() }

  func run() async throws {
    try await Signals.unlessStopped {
      let (report, targets) = try await bench().run()
      try report.publish(targets: targets, jsonPath: json)
    }
  }

  private func bench() throws -> RecordBench {
    guard idleSeconds > 0 else { throw ValidationError("--idle-seconds must be positive") }
    guard let workload = BenchWorkload(parsing: workload) else {
      throw ValidationError("--workload takes DEPLOYMENTSxREPLICAS, such as 200x50")
    }
    return RecordBench(
      binary: BenchCommand.Run.binary,
      directory: FileManager.default.temporaryDirectory.path + "/taffrail-bench-\(getpid())",
      workload: workload, idleTime: .seconds(idleSeconds)
    ) { LogOutput.note("  \($0)") }
  }
}
