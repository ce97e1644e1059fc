import ArgumentParser
import ChangeOwners
import ChangePlan
import ChangeTrial
import Foundation
import KubernetesClient
import LogTools
import RecordedLog

/// `taffrail try`.
struct TryCommand: AsyncParsableCommand {
  static let name: String = "try"

  static let configuration: CommandConfiguration = CommandConfiguration(
    commandName: name,
    abstract: "Make a change, watch it, and undo it if it does harm.",
    usage: """
      taffrail try [<options>] -f <file> ...
      taffrail try [<options>] -- <command> ...
      """,
    discussion: """
      Plans the change as `taffrail plan` does, so a command runs twice. Then makes it through a \
      proxy that notes its writes, and watches the written objects and their callers. If they are \
      harmed, the command fails or the verification fails, it reverts those writes and no others. \
      It never overwrites a later edit, destroys volume data or asks a question.

      Exits with 0 if the change is kept. Exits with 2 if the plan has stopped it, or if it was \
      undone and the recovery was checked, and with 1 otherwise. An interruption leaves the \
      change as it is, and prints the command that undoes it.

      On another cluster than Taffrail, --data names the directory of a running recorder.
      """)

  @OptionGroup var log: LogOptions
  @OptionGroup var proposal: ChangeOptions
  @Option(
    name: .customLong("for"),
    help: ArgumentHelp("How long to watch after the rollouts have ended.", valueName: "duration"))
  var duration: String = "1m"
  @Option(
    help: ArgumentHelp(
      "A program or shell line that exits with 0 while the application works. It runs before the "
        + "change, and repeatedly afterwards.", valueName: "command"))
  var verify: String?
  @Flag(help: "Make the change without a plan, so that a command runs only once.")
  var noPlan: Bool = false
  @Option(help: ArgumentHelp("The least severity that stops the plan.", valueName: "severity"))
  var failOn: FindingGate.Threshold = .unknown
  @OptionGroup var accepted: AcceptOptions
  @Option(
    help: ArgumentHelp(
      "Time limit for each of the plan, the command, the rollouts and the recovery.",
      valueName: "duration"))
  var timeout: String = "10m"

  func validate() throws {
    guard log.data == nil || log.recording != nil else {
      throw ValidationError("--data needs the directory of a running `taffrail record`")
    }
    // An unset shell variable must not pass as a verification.
    guard verify?.allSatisfy(\.isWhitespace) != true else {
      throw ValidationError("--verify is empty; name a command, or leave it out")
    }
    _ = try ChangeOptions.duration(duration, of: "--for", mayBeZero: true)
    _ = try ChangeOptions.duration(timeout, of: "--timeout")
  }

  func run() async throws {
    let say: @Sendable (String) -> Void = { line in
      print(TerminalText.escaped(line))
      fflush(nil)
    }
    let gate = try accepted.gate(threshold: failOn)
    let (history, kubeconfig) = try await open(say: say)
    var change = try await proposal.change(on: kubeconfig, context: log.cluster.context)
    if !noPlan, change.isolation != nil { change.input = RepeatableInput() }
    let settings = try Trial.Settings(
      duration: ChangeOptions.duration(duration, of: "--for", mayBeZero: true),
      timeout: (ChangeOptions.duration(timeout, of: "--timeout"), timeout), gate: gate,
      verification: verify.map { Verification($0, cluster: kubeconfig) },
      cluster: CommandTarget(kubeconfig))
    let trial = Trial(
      change, settings: settings, history: history, kubeconfig: kubeconfig,
      present: { try await StateOptions.present(of: kubeconfig, scope: proposal.namespace) },
      say: say)
    Signals.stopOnHangup()
    let task = await Signals.interruptibleTask {
      let ending = try await trial.run(plans: !noPlan)
      if ending != .kept { throw ExitCode(ending.rawValue) }
    }
    do { try await task.value } catch  where task.isCancelled && !(error is ExitCode) {
      throw LogToolError("interrupted; nothing was written")
    }
  }

  private func open(say: @escaping @Sendable (String) -> Void) async throws
    -> (TrialHistory, KubeConfiguration)
  {
    let limit = try ChangeOptions.duration(timeout, of: "--timeout")
    let opened = try await log.open(showsSecrets: true, namespace: proposal.namespace)
    if opened.source.recording != nil {
      let kubeconfig = try ClusterTarget.load(
        kubeconfig: log.cluster.kubeconfig, context: log.cluster.context)
      return (TrialHistory(opened.source, timeout: limit, say: say), kubeconfig)
    }
    guard let kubeconfig = opened.kubeconfig else {
      throw LogToolError("this cluster has no kubeconfig on this machine; pass --kubeconfig")
    }
    // A replica's directory would stop with its server.
    let source =
      opened.directory == nil
      ? opened.source
      : try await LogOptions.connect(kubeconfig, showsSecrets: true, namespace: proposal.namespace)
        .source
    return (TrialHistory(source, timeout: limit, say: say), kubeconfig)
  }
}
