import ArgumentParser
import ChangePlan
import Foundation
import KubernetesClient
import KubernetesCore
import LogTools

/// The arguments that name the change of `plan` and `try`.
struct ChangeOptions: ParsableArguments {
  @Option(
    name: [.customShort("f"), .customLong("filename")],
    help: ArgumentHelp(
      "A manifest file or directory to apply, or - for standard input. Repeatable.",
      valueName: "file"))
  var files: [String] = []
  @Flag(name: [.customShort("R"), .long], help: "Also apply the subdirectories of -f.")
  var recursive: Bool = false
  @Option(
    name: [.customShort("n"), .long],
    help: "The default namespace of the files or the command (default: the context's).")
  var namespace: String?
  @Flag(help: "Do not restrict the command's connections. It can then reach the cluster directly.")
  var noIsolation: Bool = false
  @Argument(parsing: .postTerminator, help: "The command that makes the change.")
  var command: [String] = []

  func validate() throws {
    guard files.isEmpty != command.isEmpty else {
      throw ValidationError("name the change either with -f FILE or with -- COMMAND")
    }
    guard !recursive || !files.isEmpty else { throw ValidationError("--recursive needs -f") }
    if let namespace { try LogCommand.validate(namespace: namespace) }
    guard !noIsolation || files.isEmpty else {
      throw ValidationError("--no-isolation needs a command")
    }
  }

  /// Reads the files, or checks that the command selects no cluster of its own.
  ///
  /// - Parameters:
  ///   - cluster: The cluster whose contexts the command may name; nil for none.
  ///   - context: The value of `--context`.
  func change(on cluster: @autoclosure () -> KubeConfiguration?, context: String?) async throws
    -> ProposedChange
  {
    guard !command.isEmpty else {
      let manifests = try PlanManifests(paths: files, isRecursive: recursive)
      for warning in manifests.warnings {
        LogOutput.note(TerminalText.escaped("warning: \(warning)"))
      }
      return ProposedChange(.manifests(manifests), namespace: namespace)
    }
    let environment = ProcessInfo.processInfo.environment
    let contexts =
      cluster().map {
        ForkContexts(of: $0, context: context, namespace: namespace, environment: environment)
      } ?? ForkContexts()
    do {
      try CommandIsolation.check(command, environment: environment, contexts: contexts.names)
    } catch {
      throw ValidationError(TerminalText.escaped(error.description))
    }
    let isolation = await Isolation(isDisabled: noIsolation)
    if let warning = isolation.warning { LogOutput.note(warning) }
    return ProposedChange(
      .command(command, contexts: contexts, isolation: isolation), namespace: namespace)
  }

  /// Parses the value of an option.
  static func duration(_ text: String, of option: String, mayBeZero: Bool = false) throws
    -> Duration
  {
    guard let nanoseconds = GoDuration(parsing: text)?.nanoseconds,
      nanoseconds >= (mayBeZero ? 0 : 1)
    else {
      throw ValidationError(
        "\(option) takes a \(mayBeZero ? "" : "positive ")duration, such as 90s or 5m")
    }
    return .nanoseconds(nanoseconds)
  }
}
