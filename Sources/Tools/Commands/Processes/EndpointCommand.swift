import ArgumentParser
import ChildProcesses
import ClusterConfiguration
import LocalCluster

struct EndpointCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "endpoint",
    abstract: "Load-balance the cluster's API address across the healthy API servers.",
    discussion: "Forwards TCP without terminating TLS. Started by `taffrail up`.",
    shouldDisplay: false)

  @OptionGroup var options: ConfigurationOptions
  @OptionGroup var logFormat: LogFormatOptions

  func run() async throws {
    logFormat.apply()
    OOMProtection.protectCurrentProcess()
    let (configuration, _) = try options.load()
    let stop = await Signals.listen()
    try await EndpointRun.run(
      configuration: configuration, log: logFormat.lines(of: "taffrail.endpoint")
    ) {
      _ = await stop.value
    }
  }
}
