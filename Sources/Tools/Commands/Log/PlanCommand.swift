import ArgumentParser
import ChangePlan
import Foundation
import JSONDocument
import KubernetesClient
import LogTools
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
  @OptionGroup var proposal: ChangeOptions
  @Option(name: [.customShort("o"), .long], help: "Output format.")
  var output: Format = .text
  @Option(help: ArgumentHelp("The least severity that exits with 2.", valueName: "severity"))
  var failOn: FindingGate.Threshold = .unknown
  @OptionGroup var accepted: AcceptOptions
  @Option(help: ArgumentHelp("Time limit for the change to settle.", valueName: "duration"))
  var timeout: String = "5m"

  func validate() throws { _ = try ChangeOptions.duration(timeout, of: "--timeout") }

  func run() async throws {
    let gate = try accepted.gate(threshold: failOn)
    let change = try await proposal.change(on: forkedCluster(), context: state.log.cluster.context)
    // Helm keeps its releases in Secrets. Values that the caller may not read stay redacted.
    let (past, contextNamespace) = try await state.load(
      namespace: nil, showsSecrets: true, scope: proposal.namespace)
    for note in past.notes { LogOutput.note(TerminalText.escaped(note)) }

    let stop = await ServingOptions.stopSignal()
    let planning = Task {
      try await PlanRun.plan(
        change, on: past, namespace: contextNamespace, gate: gate,
        timeLimit: (ChangeOptions.duration(timeout, of: "--timeout"), timeout), note: LogOutput.note
      ) { report, _ in report }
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
    if lacksSecrets, report.exitStatus != 0,
      proposal.command.contains(where: { $0.contains("helm") })
    {
      LogOutput.note(
        "Helm stores releases in Secrets, and you may not read all of their values. Ask for "
          + (past.foreign == nil ? "the ClusterRole taffrail:history-secret-reader, and for " : "")
          + "permission to get and list Secrets.")
    }
    if report.exitStatus != 0 { throw ExitCode(report.exitStatus) }
  }

  /// Nil for a backup or a data directory.
  private func forkedCluster() -> KubeConfiguration? {
    guard state.backup == nil, state.log.data == nil else { return nil }
    return switch try? LogOptions.resolve(state.log.cluster) {
    case .remote(let configuration): configuration
    case .local(_, let home): try? .load(path: home.kubeconfig)
    case nil: nil
    }
  }
}

extension FindingGate.Threshold: ExpressibleByArgument {}
