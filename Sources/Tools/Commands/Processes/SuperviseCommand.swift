import ArgumentParser
import ClusterConfiguration
import LocalCluster
import Supervision

struct SuperviseCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "supervise",
    abstract: "Run the cluster's processes and restart them on exit, until SIGTERM.",
    discussion: "Started in the background by `taffrail up`. Logs to logs/supervisor.log.",
    shouldDisplay: false)

  @OptionGroup var options: ConfigurationOptions
  @OptionGroup var logFormat: LogFormatOptions

  func run() async throws {
    logFormat.apply()
    let (configuration, home) = try options.load()
    try home.prepare()
    let plan = ClusterPlan(
      configuration: configuration, home: home,
      pki: try ClusterPKI.ensure(configuration: configuration, home: home),
      executable: Supervisor.ownExecutable(),
      runsContainers: NodeRequirements.missing().isEmpty
        && HollowFallback(home: home).recordedReason == nil)
    let stop = await Signals.listen()
    try await SupervisorRun.run(plan: plan, log: logFormat.lines(of: "taffrail.supervisor")) {
      _ = await stop.value
    }
  }
}
