import ArgumentParser
import ChangeOwners
import ClusterChecks
import ClusterReader
import Foundation
import Keyspace
import KubernetesClient
import KubernetesCore
import LogRevert
import LogTools
import Logging
import RecordedLog

extension LogCommand {
  struct Revert: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
      abstract: "Undo a write or a change, or restore objects to an earlier time.",
      usage: """
        taffrail revert <revision> [<options>]
        taffrail revert --change <change> [<options>]
        taffrail revert --to <time> --namespace <namespace> [<options>]
        taffrail revert --to <time> (TYPE/NAME | [TYPE[,TYPE]] --selector <selector>) [<options>]
        taffrail revert --to <time> (--user <name> | --session <id>) [<options>]
        taffrail revert --writes <revisions> [<options>]
        """,
      discussion: """
        Tries a plan in a fork, shows it with its consequences, and asks before it writes through \
        the API with your permissions. Afterwards it compares the cluster with the target and lists \
        every difference, every pod that still holds a reverted value or a dead token, and every \
        check that fails and passed at the target. Volume data is not in the log. Exits with 0 if \
        the objects are restored, and with 1 otherwise; running it again plans only what is left.

        With --data it reads a running recorder's directory, and writes with your kubeconfig once \
        that is shown to reach the recorded cluster.
        """)

    /// The longest wait for restored workloads to become ready.
    private static let checkPatience: Duration = .seconds(20)

    @OptionGroup var log: LogOptions
    @OptionGroup var target: RevertTargetOptions
    @Flag(name: .shortAndLong, help: "Apply the plan without asking.")
    var yes: Bool = false
    @Flag(help: "Show the plan and write nothing.")
    var dryRun: Bool = false
    @Flag(help: "Apply a plan that destroys volume data. --yes does not imply this.")
    var allowDataLoss: Bool = false
    @Flag(help: "Overwrite conflicting later changes, and replace immutable objects.")
    var overwrite: Bool = false
    @Flag(help: "Replace the pods that still hold a reverted value or a dead token, or are stuck.")
    var restart: Bool = false
    @Option(
      help: ArgumentHelp("How long to wait for a terminating object.", valueName: "duration"))
    var timeout: String = "2m"

    func validate() throws {
      guard log.data == nil || log.recording != nil else {
        throw ValidationError(
          "a revert writes to a running cluster; use --kubeconfig, not --data, unless that is a "
            + "recording")
      }
      guard TimeExpression.durationMilliseconds(timeout) != nil else {
        throw ValidationError("--timeout \"\(timeout)\" is not a duration; write e.g. 30s or 5m")
      }
    }

    func run() async throws {
      var opened = try await open()
      guard let kubeconfig = opened.kubeconfig else {
        throw LogToolError("this cluster has no kubeconfig on this machine; pass --kubeconfig")
      }
      let client = try HTTPSClient(
        configuration: kubeconfig, options: .init(userAgent: RevertExecutor.userAgent),
        rules: .clientGo())
      defer { client.shutDown() }
      do {
        if opened.source.recording != nil { opened = try await refreshed(opened) }
        let resolved = try await target.resolve(in: opened)
        if let recording = opened.source.recording {
          try await recording.requireSource(
            client, namespace: resolved.request.checkedScope.namespace ?? kubeconfig.namespace)
          if try await mayLackFields(resolved, opened) {
            Self.say("Fields that Kubernetes 1.\(ServerVersion.ownMinor) lacks cannot be restored.")
          }
        }
        let plan = try await reverter(opened, client).plan(resolved.request, overwrites: overwrite)
        Self.say(resolved.heading)
        if let remainder = resolved.remainder { Self.say(remainder) }
        for line in plan.lines + [""] { Self.say(line) }
        guard plan.conflicts.isEmpty else {
          throw LogToolError(
            "the plan has conflicts, so nothing was written; resolve them first. `taffrail log "
              + "blame OBJECT` shows any later changes, and --help the other choices")
        }
        if plan.steps.isEmpty {
          Self.say("Nothing to write.")
          let stale = try await handleStalePods(resolved, opened, client)
          guard !dryRun else { return }
          try Self.requireRestored(plan)
          try await requireAllFields(resolved, opened)
          if let checks = await reportChecks(plan, resolved, opened, waits: stale == 0) {
            Self.say("However, \(checks).")
          }
        } else if dryRun {
          if !plan.dataLoss.isEmpty { Self.say("This plan needs --allow-data-loss.") }
          Self.say("Dry run: nothing was written.")
        } else {
          try await approve(plan, resolved.request, opened, client, server: kubeconfig.server)
          try await apply(plan, resolved, opened, client)
        }
      } catch let status as APIStatus {
        throw LogToolError("\(kubeconfig.server): \(TerminalText.escaped(status.message))")
      }
    }

    /// Whether the target is from a recorder that dropped the fields of a newer cluster.
    private func mayLackFields(_ resolved: RevertTargetOptions.Resolved, _ opened: OpenedLog)
      async throws -> Bool
    {
      guard let recording = opened.source.recording,
        recording.cluster.minor > ServerVersion.ownMinor
      else { return false }
      let then = try await recording.cluster(at: resolved.request.checkedScope.revision)
      return then.minor > ServerVersion.ownMinor && then.keepsUnknownFields != true
    }

    private func requireAllFields(_ resolved: RevertTargetOptions.Resolved, _ opened: OpenedLog)
      async throws
    {
      guard try await mayLackFields(resolved, opened) else { return }
      throw LogToolError(
        "the recorded fields are restored, but Taffrail 0.5.0 recorded none that is newer than "
          + "Kubernetes 1.\(ServerVersion.ownMinor); compare the objects with your manifests")
    }

    private func open() async throws -> OpenedLog {
      var opened = try await log.open(showsSecrets: true, namespace: target.namedNamespace)
      guard opened.source.recording != nil else { return opened }
      opened.kubeconfig = try ClusterTarget.load(
        kubeconfig: log.cluster.kubeconfig, context: log.cluster.context)
      return opened
    }

    /// Returns a history with every write so far. A data directory shows the time at which it was
    /// opened; an API client is kept, so that a credential plugin runs only once.
    private func refreshed(_ opened: OpenedLog) async throws -> OpenedLog {
      guard let recording = opened.source.recording else {
        return opened.directory == nil ? opened : try await open()
      }
      var present = opened
      present.source = try await recording.caughtUp()
      return present
    }

    private func reverter(_ opened: OpenedLog, _ client: HTTPSClient) -> Reverter {
      var logger = Logger(label: "taffrail.log.revert")
      logger.logLevel = .critical
      return Reverter(
        source: opened.source, client: client, cluster: CommandTarget(opened.kubeconfig),
        logger: logger)
    }

    private func approve(
      _ plan: RevertPlan, _ request: RevertRequest, _ opened: OpenedLog, _ client: HTTPSClient,
      server: String
    ) async throws {
      guard plan.dataLoss.isEmpty || allowDataLoss else {
        throw LogToolError(
          "the plan destroys volume data, so nothing was written; to keep the data, set its "
            + "PersistentVolume's reclaim policy to Retain, or else pass --allow-data-loss")
      }
      guard !yes else { return }
      try confirm("Apply \(Self.count(plan.steps.count, "write")) to \(server)?")
      // The prompt may have been open for long.
      let later = try await reverter(refreshed(opened), client).plan(request, overwrites: overwrite)
      guard plan.covers(lossesOf: later) else {
        throw LogToolError(
          "the cluster changed, and the plan would now destroy more than it showed, so nothing "
            + "was written; run this command again")
      }
    }

    /// - Parameter outcome: The state in which a refusal leaves the cluster.
    private func confirm(_ question: String, otherwise outcome: String = "nothing was written")
      throws
    {
      FileHandle.standardError.write(Data("\(question) [y/N] ".utf8))
      guard let reply = readLine() else {
        LogOutput.note("")
        throw LogToolError("no answer on standard input, so \(outcome); pass --yes")
      }
      guard ["y", "yes"].contains(reply.trimmingCharacters(in: .whitespaces).lowercased()) else {
        throw LogToolError("cancelled; \(outcome)")
      }
    }

    private func apply(
      _ plan: RevertPlan, _ resolved: RevertTargetOptions.Resolved, _ opened: OpenedLog,
      _ client: HTTPSClient
    ) async throws {
      let executor = RevertExecutor(
        client: opened.source.converting(client),
        deletionTimeout: .milliseconds(TimeExpression.durationMilliseconds(timeout) ?? 0)
      ) { Self.say($0) }
      let start = try await opened.source.moment(.latest).revision
      let outcome = try await WriteContext.with(WriteCause(reason: resolved.reason)) {
        try await executor.apply(plan)
      }
      for failure in outcome.failures { Self.say("failed: \(failure)") }
      if let conflict = outcome.conflict { Self.say("conflict: \(conflict)") }
      var comparison = try await reverter(refreshed(opened), client).compare(resolved.request)
      // The watches of a busy cluster lag behind its responses.
      for _ in 0..<3 where opened.source.recording != nil && !comparison.steps.isEmpty {
        comparison = try await reverter(refreshed(opened), client).compare(resolved.request)
      }
      for line in comparison.comparisonLines { Self.say(line) }
      guard outcome.applied == plan.steps.count else {
        throw LogToolError(
          "\(outcome.applied) of \(Self.count(plan.steps.count, "write")) succeeded; remove the "
            + "cause and run this command again to plan the rest")
      }
      let stale = try await handleStalePods(resolved, opened, client)
      if !comparison.steps.isEmpty, let owners = Self.owners(of: plan) {
        Self.say(
          "\(owners) may have put the change back already; the plan above has the undo that lasts.")
      }
      try Self.requireRestored(comparison)
      try await requireAllFields(resolved, opened)
      // Stale pods and the rest of a change do not heal by waiting.
      let waits = stale == 0 && resolved.remainder == nil
      let checks = await reportChecks(plan, resolved, opened, start: start, waits: waits)
      Self.conclude(
        comparison, resolved, owners: Self.owners(of: plan), staleWorkloads: stale, checks: checks)
    }

    /// Names the owners that would put the change back; nil if there are none.
    private static func owners(of plan: RevertPlan) -> String? {
      plan.healings.isEmpty ? nil : listed(plan.healings.map(\.owner.description))
    }

    /// Lists the checks that fail and passed at the target. Returns a reservation, or nil if none.
    private func reportChecks(
      _ plan: RevertPlan, _ resolved: RevertTargetOptions.Resolved, _ opened: OpenedLog,
      start: Revision? = nil, waits: Bool
    ) async -> String? {
      let limit = Duration.milliseconds(TimeExpression.durationMilliseconds(timeout) ?? 0)
      do {
        let remaining = try await RemainingFaults(
          after: resolved.request, plan: plan, start: start,
          patience: waits ? min(limit, Self.checkPatience) : .zero
        ) { try await refreshed(opened).source }
        let (faults, unread) = (remaining.findings, remaining.unread.joined(separator: ", "))
        guard !faults.isEmpty else {
          return unread.isEmpty ? nil : "their health is unknown without reading \(unread)"
        }
        for line in ["", "Checks that passed at the target and fail now:"] { Self.say(line) }
        for fault in faults { Self.say("  \(fault.subject): \(fault.message)") }
        return "the checks above fail; `taffrail check` repeats them"
      } catch {
        Self.say("Cannot run the checks: \(error)")
        return "the checks did not run"
      }
    }

    /// Prints the last line of a revert whose objects are as at the target.
    private static func conclude(
      _ comparison: RevertPlan, _ resolved: RevertTargetOptions.Resolved, owners: String?,
      staleWorkloads: Int,
      checks: String?
    ) {
      let reservations = [
        owners.map { "\($0) will put the change back unless it is undone at its source" },
        resolved.remainder == nil ? nil : resolved.reservation,
        staleWorkloads == 0 ? nil : "the pods above need a restart", checks,
      ].compactMap(\.self)
      let complete = reservations.isEmpty ? "Restored" : "The objects are restored"
      let result = comparison.tolerated.isEmpty ? complete : "Everything else is restored"
      say("")
      say(
        result + (reservations.isEmpty ? "." : ", but \(reservations.joined(separator: ", and ")).")
      )
    }

    /// Names the pods that still hold what was undone, and restarts their workloads on request.
    ///
    /// - Returns: The number of workloads and pods that still need a restart.
    private func handleStalePods(
      _ resolved: RevertTargetOptions.Resolved, _ opened: OpenedLog, _ client: HTTPSClient
    ) async throws -> Int {
      let stale = try await reverter(refreshed(opened), client)
        .staleWorkloads(after: resolved.request)
      guard !stale.isEmpty else { return 0 }
      for line in ["", "Pods that need a restart:"] + stale.map({ "  \($0)" }) { Self.say(line) }
      let restartable = stale.filter(\.canRestart)
      guard !restartable.isEmpty else { return stale.count }
      let workloads = Self.count(restartable.count, "workload")
      guard restart, !dryRun else {
        Self.say("Run this command with --restart to roll \(workloads).")
        return stale.count
      }
      if !yes { try confirm("Restart \(workloads)?", otherwise: "nothing was restarted") }
      for workload in restartable {
        try await WriteContext.with(WriteCause(reason: "restart after the \(resolved.reason)")) {
          try await workload.restart(with: client)
        }
        Self.say("\(workload.reference) restarted")
      }
      return stale.count - restartable.count
    }

    private static func requireRestored(_ comparison: RevertPlan) throws {
      let objects = Set(comparison.differences.map(\.reference)).count
      guard objects > 0 else { return }
      throw LogToolError("\(count(objects, "object")) could not be restored; see the list above")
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
