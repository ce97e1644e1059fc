import ArgumentParser
import ChangePlan
import ClusterFork
import Foundation
import JSONDocument
import KubernetesClient
import KubernetesCore
import LogTools
import Logging
import PastCluster

/// `taffrail plan`.
struct PlanCommand: AsyncParsableCommand {
  enum Format: String, ExpressibleByArgument, CaseIterable { case text, json, markdown }

  static let name: String = "plan"

  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: name,
    abstract: "Show what a change would break, by making it in a fork of the cluster.",
    usage: """
      taffrail plan [<options>] -f <file> ...
      taffrail plan [<options>] -- <command> ...
      """,
    discussion: """
      Applies files as `kubectl apply` does, or runs a command such as `kubectl drain` or `helm \
      upgrade` with KUBECONFIG set to the fork. When the controllers and the scheduler have \
      settled, it prints the consequences. The command's own output goes to standard error. The \
      cluster can be any Kubernetes cluster; it is only read.

      Exits with 0 if the change is harmless, with 2 if something would break or be lost or that \
      cannot be ruled out, and with 1 on an error or a timeout. --fail-on and --accept choose the \
      findings that exit with 2.

      The kernel passes the command's connections to `plan`, which allows the fork and web \
      servers, such as chart repositories, and blocks every Kubernetes API server. A blocked \
      connection is an error, and so is a command that never contacts the fork. If the system \
      cannot isolate the command, a warning precedes it. The files that it writes are real.
      """)

  @OptionGroup var state: StateOptions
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
  @Option(name: [.customShort("o"), .long], help: "Output format.")
  var output: Format = .text
  @Option(help: ArgumentHelp("The least severity that exits with 2.", valueName: "severity"))
  var failOn: FindingGate.Threshold = .unknown
  @OptionGroup var accepted: AcceptOptions
  @Option(help: ArgumentHelp("Time limit for the change to settle.", valueName: "duration"))
  var timeout: String = "5m"
  @Flag(help: "Do not restrict the command's connections. It can then change the real cluster.")
  var noIsolation: Bool = false
  @Argument(parsing: .postTerminator, help: "The command to run against the fork.")
  var command: [String] = []

  func validate() throws {
    guard files.isEmpty != command.isEmpty else {
      throw ValidationError("name the change either with -f FILE or with -- COMMAND")
    }
    guard !recursive || !files.isEmpty else { throw ValidationError("--recursive needs -f") }
    if let namespace { try LogCommand.validate(namespace: namespace) }
    _ = try timeLimit()
    guard !noIsolation || files.isEmpty else {
      throw ValidationError("--no-isolation needs a command")
    }
  }

  func run() async throws {
    let gate = try accepted.gate(threshold: failOn)
    let contexts = command.isEmpty ? ForkContexts() : forkContexts()
    do {
      try CommandIsolation.check(
        command, environment: command.isEmpty ? [:] : ProcessInfo.processInfo.environment,
        contexts: contexts.names)
    } catch {
      throw ValidationError(TerminalText.escaped(error.description))
    }
    let manifests = try PlanManifests(paths: files, isRecursive: recursive)
    for warning in manifests.warnings {
      LogOutput.note(TerminalText.escaped("warning: \(warning)"))
    }
    // Helm keeps its releases in Secrets. Values that the caller may not read stay redacted.
    let (past, contextNamespace) = try await state.load(
      namespace: nil, showsSecrets: true, scope: namespace)
    for note in past.notes { LogOutput.note(TerminalText.escaped(note)) }

    let stop = await ServingOptions.stopSignal()
    let planning = Task {
      try await plan(
        manifests, on: past, namespace: contextNamespace, contexts: contexts, gate: gate)
    }
    Task.detached {
      await stop.value
      planning.cancel()
    }
    let report: PlanReport
    do { report = try await planning.value } catch {
      throw planning.isCancelled ? LogToolError("the plan was interrupted") : error
    }
    switch output {
    case .text: print(report.lines.joined(separator: "\n"))
    case .markdown: print(report.markdownLines.joined(separator: "\n"))
    case .json:
      let text = TerminalText.escaped(report.json.text)
      let indented = String(decoding: JSONIndenter.lines(of: text.utf8), as: UTF8.self)
      print(indented.trimmingCharacters(in: .newlines))
      if let error = report.error { LogOutput.note("Error: \(TerminalText.escaped(error))") }
    }
    let lacksSecrets =
      !past.redactedNamespaces.isEmpty || past.withheldResources.contains("secrets")
    if lacksSecrets, report.exitStatus != 0, command.contains(where: { $0.contains("helm") }) {
      LogOutput.note(
        "Helm stores releases in Secrets, and you may not read all of their values. Ask for "
          + (past.foreign == nil ? "the ClusterRole taffrail:history-secret-reader, and for " : "")
          + "permission to get and list Secrets.")
    }
    if report.exitStatus != 0 { throw ExitCode(report.exitStatus) }
  }

  /// The contexts of the cluster that is forked. A backup or data directory has none.
  private func forkContexts() -> ForkContexts {
    let cluster = state.log.cluster
    guard state.backup == nil, state.log.data == nil,
      let resolved = try? LogOptions.resolve(cluster)
    else { return ForkContexts() }
    let (forked, path): (KubeConfiguration?, String?) =
      switch resolved {
      case .remote(let configuration): (configuration, cluster.kubeconfig)
      case .local(_, let home): (try? .load(path: home.kubeconfig), home.kubeconfig)
      }
    guard let forked else { return ForkContexts() }
    return ForkContexts(
      of: forked, kubeconfig: path, context: cluster.context, namespace: namespace,
      environment: ProcessInfo.processInfo.environment)
  }

  private func plan(
    _ manifests: PlanManifests, on past: PastState, namespace fallback: String,
    contexts: ForkContexts, gate: FindingGate
  ) async throws -> PlanReport {
    let isolation = command.isEmpty ? nil : await Isolation(isDisabled: noIsolation)
    if let warning = isolation?.warning { LogOutput.note(warning) }
    var logger = Logger(label: "taffrail.plan") { StreamLogHandler.standardError(label: $0) }
    logger.logLevel = .critical
    let fork = try await Fork.start(
      past, options: ForkOptions(namespace: namespace ?? fallback), logger: logger)
    do {
      let run = try PlanRun(fork, timeLimit: timeLimit(), timeLimitText: timeout)
      let (outcome, ending) =
        if let isolation {
          try await run.execute(command, contexts: contexts, isolation: isolation)
        } else {
          try await run.apply(manifests, namespace: namespace, report: LogOutput.note)
        }
      try Task.checkCancellation()
      await fork.stop()
      return PlanReport(
        Consequences(outcome), ending: ending, revision: past.revision, isolation: isolation,
        gate: gate)
    } catch {
      await fork.stop()
      throw error
    }
  }

  private func timeLimit() throws -> Duration {
    guard let nanoseconds = GoDuration(parsing: timeout)?.nanoseconds, nanoseconds > 0 else {
      throw ValidationError("--timeout takes a positive duration, such as 90s or 5m")
    }
    return .nanoseconds(nanoseconds)
  }
}

extension FindingGate.Threshold: ExpressibleByArgument {}
