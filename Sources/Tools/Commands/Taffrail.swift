import ArgumentParser
import ClusterMessages

package struct Taffrail: AsyncParsableCommand {
  static var build: BuildVersion { BuildVersion(commit: ExecutableBuild.current.commit) }

  package static let configuration = CommandConfiguration(
    commandName: "taffrail",
    abstract: "A Kubernetes control plane and kubelet on a replicated event log.",
    discussion: """
      To form a cluster, run `taffrail init` on the first host and `taffrail join` on the others. \
      `taffrail check` finds what is broken, `why` names the change behind it, and `revert` undoes \
      that change. `plan` shows what a change would break before you make it, and `try` undoes \
      one that does harm. `record` gives any other Kubernetes cluster the log that they need.
      """,
    version: ExecutableBuild.current.versionLine,
    // Internal and development commands, which the help does not show.
    subcommands: [
      EndpointCommand.self, SuperviseCommand.self, BenchCommand.self, SimulateCommand.self,
      TortureCommand.self, FuzzCommand.self, FuzzStoreCommand.self,
    ],
    groupedSubcommands: [
      CommandGroup(
        name: "Host",
        subcommands: [InitCommand.self, TokenCommand.self, JoinCommand.self, ResetCommand.self]),
      CommandGroup(
        name: "Diagnosis",
        subcommands: [
          ClusterCommand.Status.self, CheckCommand.self, LogCommand.Why.self, LogCommand.self,
          UICommand.self,
        ]),
      CommandGroup(
        name: "Change",
        subcommands: [PlanCommand.self, TryCommand.self, LogCommand.Revert.self, ForkCommand.self]),
      CommandGroup(
        name: "Recording, backup and migration",
        subcommands: [RecordCommand.self, BackupCommand.self, ImportCommand.self]),
      CommandGroup(
        name: "Administration",
        subcommands: [
          ClusterCommand.self, KubeconfigCommand.self, SecretsCommand.self, ImagesCommand.self,
          ConfigCommand.self,
        ]),
      CommandGroup(
        name: "Local cluster",
        subcommands: [UpCommand.self, DownCommand.self, TestAssetsCommand.self]),
      CommandGroup(
        name: "Process", subcommands: [RunCommand.self, ServerCommand.self, KubeletCommand.self]),
    ])

  package init() {}

  /// Runs a command line, without the program's name, and exits on an error.
  package static func run(_ arguments: [String]) async {
    if [PlanCommand.name, TryCommand.name, CheckCommand.name].contains(arguments.first) {
      return await runGate(separatingShortOptions(arguments))
    }
    // Building the parser for all subcommands would take a tenth of envtest's start time.
    if arguments.first == RunTestAssetCommand.name {
      return await RunTestAssetCommand.main(Array(arguments.dropFirst()))
    }
    do {
      var parsed = try parse(commandLine: arguments, note: { LogOutput.note($0) })
      guard var command = parsed as? any AsyncParsableCommand else { return try parsed.run() }
      try await command.run()
    } catch let error as UsageError {
      LogOutput.note("Error: \(error)")
      exit(withError: ExitCode.validationFailure)
    } catch {
      exit(withError: error)
    }
  }

  /// Runs a command line as `main` does, except that a usage error exits with 1.
  private static func runGate(_ arguments: [String]) async {
    do {
      var parsed = try parseAsRoot(arguments)
      guard var command = parsed as? any AsyncParsableCommand else { return try parsed.run() }
      try await command.run()
    } catch {
      guard exitCode(for: error) == .validationFailure else { exit(withError: error) }
      let message = fullMessage(for: error)
      if !message.isEmpty { LogOutput.note(message) }
      exit(withError: ExitCode.failure)
    }
  }
}
