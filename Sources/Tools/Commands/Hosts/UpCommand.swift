import ArgumentParser
import ClusterConfiguration
import ControlPlane
import Foundation
import LocalCluster
import Supervision

struct UpCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "up",
    abstract: "Start a cluster of several servers and nodes on this machine.",
    discussion: """
      Checks the prerequisites, generates keys and certificates, starts the servers, the API \
      endpoint and the nodes under a supervisor, and waits until the nodes can start pods. Safe to \
      run repeatedly.

      Without a cluster.conf in the working directory it uses the built-in configuration \
      (`taffrail config print`) and keeps its data in $TAFFRAIL_HOME or ./.taffrail.

      It first tries whether this machine can run containers. If not, a configuration file gets \
      hollow nodes, which only simulate pods, and the built-in configuration fails.
      """)

  @OptionGroup var options: ConfigurationOptions
  @Option(help: "Directory of further image archives (*.tar) to import on every node.")
  var images: String?

  func run() async throws {
    try options.rejectHostDirectory()
    let isBuiltIn = options.usesBuiltInConfiguration
    if isBuiltIn { try await prepareBuiltInConfiguration() }
    let (configuration, home) = try options.load()
    try configuration.checkControllers()
    let progress = ProgressReport()
    for warning in configuration.settings.warnings { progress.note("warning: \(warning)") }
    let isHollow = try await ClusterStart(configuration: configuration, home: home, progress: progress)
      .run(images: images, isProbed: isBuiltIn)
    let state = isHollow ? "is running, but its hollow nodes start no containers" : "is ready"
    let program = Supervisor.ownExecutable()
    let config = options.config.map { " --config \($0)" } ?? ""
    let plugin = KubectlPlugin.missingPathEntry(executable: program).map {
      "\n  export PATH=\"$PATH:\($0)\"    # for kubectl taffrail"
    }
    let found = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":")
      .map { "\($0)/taffrail" }.first(where: FileManager.default.isExecutableFile)
    let isInPath = found.map { URL(fileURLWithPath: $0).resolvingSymlinksInPath().path } == program
    let command = isInPath ? "taffrail" : program
    progress.note(
      """

      The cluster \(configuration.name) \(state). Next:

        export KUBECONFIG=\(home.kubeconfig)\(plugin ?? "")
        kubectl get nodes -o wide
        \(command) status\(config)
        \(command) down\(config)    # --wipe also removes \(home.path)
      """)
  }

  /// Checks the prerequisites before anything is created. Only a configuration file opts into
  /// hollow nodes as a fallback.
  private func prepareBuiltInConfiguration() async throws {
    if let reason = try await HollowFallback(home: BuiltInConfiguration.home()).reason() {
      throw OperationError(
        reason + "\nTo use hollow nodes, which run no containers: "
          + "taffrail config print > cluster.conf && taffrail up")
    }
    try BuiltInConfiguration.save(in: BuiltInConfiguration.home())
  }
}
