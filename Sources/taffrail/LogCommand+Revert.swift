import ArgumentParser
import Foundation
import KubernetesClient
import KubernetesCore
import LogRevert
import LogTools

extension LogCommand {
  struct Revert: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Undo one write, or restore a namespace to an earlier time.",
      usage: """
        taffrail log revert <revision> [<options>]
        taffrail log revert --to <time> --namespace <namespace> [<options>]
        """,
      discussion: """
        Shows a plan and asks before it writes through the API with your permissions. Objects that \
        a controller owns are left to it. The plan lists the objects that controllers delete as a \
        result. Volume data is not in the log and does not come back. \
        Exits with 1 on a conflict with a later change, or if an object was not restored; running \
        it again plans only what is left.
        """)

    @OptionGroup var log: LogOptions
    @Argument(help: "The revision of the write to undo.")
    var revision: UInt64?
    @Option(
      help: ArgumentHelp("Restore a namespace to this time or revision.", valueName: "time"))
    var to: String?
    @Option(name: .shortAndLong, help: "The namespace to restore, even a deleted one.")
    var namespace: String?
    @Flag(name: .shortAndLong, help: "Apply the plan without asking.")
    var yes: Bool = false
    @Flag(help: "Show the plan and write nothing.")
    var dryRun: Bool = false
    @Flag(help: "Apply a plan that destroys volume data. --yes does not imply this.")
    var allowDataLoss: Bool = false
    @Flag(help: "Overwrite conflicting later changes.")
    var overwrite: Bool = false
    @Option(
      help: ArgumentHelp("How long to wait for a terminating object.", valueName: "duration"))
    var timeout: String = "2m"

    func validate() throws {
      guard (revision == nil) != (to == nil) else {
        throw ValidationError("name either a revision, or a time with --to and --namespace")
      }
      if let to {
        try Position.validate(to)
        guard namespace != nil else { throw ValidationError("--to needs --namespace") }
      }
      if let namespace { try LogCommand.validate(namespace: namespace) }
      guard log.data == nil else {
        throw ValidationError("a revert writes to a running cluster; use --kubeconfig, not --data")
      }
      guard TimeExpression.durationMilliseconds(timeout) != nil else {
        throw ValidationError("--timeout \"\(timeout)\" is not a duration; write e.g. 30s or 5m")
      }
    }

    func run() async throws {
      let opened = try await log.open(showsSecrets: true, namespace: namespace)
      guard let kubeconfig = opened.kubeconfig else {
        throw LogToolError("this cluster has no kubeconfig on this machine; pass --kubeconfig")
      }
      let client = try HTTPSClient(
        configuration: kubeconfig, options: .init(userAgent: RevertExecutor.userAgent))
      defer { client.shutDown() }
      do {
        let (plan, reason, replan) = try await plan(opened.source, client)
        for line in plan.lines { Self.say(line) }
        Self.say("")
        guard plan.conflicts.isEmpty else {
          throw LogToolError(
            "later changes conflict, so nothing was written; `taffrail log blame OBJECT` shows "
              + "their authors. Revert them first, or pass --overwrite")
        }
        if plan.steps.isEmpty {
          Self.say("Nothing to write.")
        } else if dryRun {
          if !plan.dataLoss.isEmpty { Self.say("This plan needs --allow-data-loss.") }
          Self.say("Dry run: nothing was written.")
        } else {
          guard plan.dataLoss.isEmpty || allowDataLoss else {
            throw LogToolError(
              "the plan destroys volume data, so nothing was written; to keep the data, set its "
                + "PersistentVolume's reclaim policy to Retain, or else pass --allow-data-loss")
          }
          try confirm(plan, server: kubeconfig.server)
          // The prompt may have been open for long.
          if !yes, try await !plan.covers(lossesOf: replan()) {
            throw LogToolError(
              "the cluster changed, and the plan would now destroy more than it showed, so nothing "
                + "was written; run this command again")
          }
          try await apply(plan, client, reason: reason)
        }
        guard dryRun || plan.skipped.isEmpty else {
          throw LogToolError(
            "\(Self.count(plan.skipped.count, "object")) could not be restored; see the plan above")
        }
      } catch let status as APIStatus {
        throw LogToolError("\(kubeconfig.server): \(TerminalText.escaped(status.message))")
      }
    }

    /// Prints the heading. Returns the plan, the reason that the log records with its writes, and a
    /// function that plans again for the same target.
    private func plan(_ source: any LogSource, _ client: HTTPSClient) async throws
      -> (plan: RevertPlan, reason: String, replan: () async throws -> RevertPlan)
    {
      let reader = RevertReader(source: source, client: client, overwrites: overwrite)
      if let to, let namespace {
        let target = try await Position.resolve(to, in: source).revision
        let replan = { try await reader.plan(restoring: namespace, to: target) }
        let plan = try await replan()
        Self.say("Restore namespace \(namespace) to revision \(target).")
        return (plan, "revert to revision \(target)", replan)
      }
      let changes = try await source.changes(at: revision ?? 0).filter { !$0.event.isInternal }
      guard let event = changes.first?.event else {
        throw LogToolError(
          "revision \(revision ?? 0) changed only the servers' internal keys; choose a revision "
            + "from `taffrail log list`")
      }
      let isInNamespace = { (change: Change) in
        let reference = LogHistory.ObjectReference(key: change.event.key)
        return (reference?.resource == "namespaces" ? reference?.name : reference?.namespace)
          == namespace
      }
      if let namespace, !changes.contains(where: isInNamespace) {
        throw LogToolError(
          "revision \(event.revision) wrote \(TerminalText.escaped(event.objectName)), which is not "
            + "in namespace \(namespace); to restore a namespace, pass the revision with --to")
      }
      Self.say(
        "Undo revision \(event.revision): \(event.verb) \(event.objectName) by \(event.who) at "
          + "\(TimeExpression.text(event.timeMilliseconds)).")
      let replan = { try await reader.plan(undoing: changes) }
      return (try await replan(), "revert of revision \(event.revision)", replan)
    }

    private func confirm(_ plan: RevertPlan, server: String) throws {
      guard !yes else { return }
      let question = "Apply \(Self.count(plan.steps.count, "write")) to \(server)? [y/N] "
      FileHandle.standardError.write(Data(question.utf8))
      guard let reply = readLine() else {
        LogOutput.note("")
        throw LogToolError("no answer on standard input, so nothing was written; pass --yes")
      }
      guard ["y", "yes"].contains(reply.trimmingCharacters(in: .whitespaces).lowercased()) else {
        throw LogToolError("cancelled; nothing was written")
      }
    }

    private func apply(_ plan: RevertPlan, _ client: HTTPSClient, reason: String) async throws {
      let executor = RevertExecutor(
        client: client,
        deletionTimeout: .milliseconds(TimeExpression.durationMilliseconds(timeout) ?? 0)
      ) { Self.say($0) }
      let outcome = try await WriteContext.with(WriteCause(reason: reason)) {
        try await executor.apply(plan)
      }
      for failure in outcome.failures { Self.say("failed: \(failure)") }
      if let conflict = outcome.conflict { Self.say("conflict: \(conflict)") }
      guard outcome.applied == plan.steps.count else {
        throw LogToolError(
          "\(outcome.applied) of \(Self.count(plan.steps.count, "write")) succeeded; remove the "
            + "cause and run this command again to plan the rest")
      }
    }

    private static func say(_ line: String) {
      print(TerminalText.escaped(line))
      fflush(nil)
    }

    private static func count(_ number: Int, _ noun: String) -> String {
      "\(number) \(noun)\(number == 1 ? "" : "s")"
    }
  }

  static func validate(namespace: String) throws {
    let isValid = namespace.utf8.allSatisfy {
      "abcdefghijklmnopqrstuvwxyz0123456789-".utf8.contains($0)
    }
    guard isValid, !namespace.isEmpty else {
      throw ValidationError("\"\(TerminalText.escaped(namespace))\" is not the name of a namespace")
    }
  }
}
