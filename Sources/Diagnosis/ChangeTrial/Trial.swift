import ChangeOwners
import ChangePlan
import KubernetesClient
import LogHistory
import LogRevert
import PastCluster
import RecordedLog

/// One run of `taffrail try`: plans a change, makes it, watches it, and undoes it if it does harm.
public struct Trial: Sendable {
  public struct Settings: Sendable {
    /// The time for which the change must stay harmless after its rollouts.
    public var duration: Duration
    /// The limit of each phase, with the text that the user gave.
    public var timeout: (duration: Duration, text: String)
    public var gate: FindingGate
    public var verification: Verification?
    /// The cluster that printed commands name.
    public var cluster: CommandTarget

    public init(
      duration: Duration, timeout: (duration: Duration, text: String), gate: FindingGate,
      verification: Verification?, cluster: CommandTarget
    ) {
      (self.duration, self.timeout, self.gate) = (duration, timeout, gate)
      (self.verification, self.cluster) = (verification, cluster)
    }
  }

  /// The raw value is the exit status.
  public enum Ending: Int32, Sendable {
    case kept = 0
    /// The state of the cluster needs attention, or the trial could not begin.
    case unresolved = 1
    /// The change was not made, or it was undone and the recovery was checked.
    case rejected = 2
  }

  /// A run of the verification may take this many times as long as the first, and at least as long
  /// as a pod gets to start.
  private static let slowRunFactor: Int = 5

  let change: ProposedChange
  let settings: Settings
  let history: TrialHistory
  let kubeconfig: KubeConfiguration
  let present: @Sendable () async throws -> PastState
  let say: @Sendable (String) -> Void

  /// - Parameters:
  ///   - present: Reads the cluster for a fork.
  ///   - say: Receives each line of the report. It may have control characters.
  public init(
    _ change: ProposedChange, settings: Settings, history: TrialHistory,
    kubeconfig: KubeConfiguration, present: @escaping @Sendable () async throws -> PastState,
    say: @escaping @Sendable (String) -> Void
  ) {
    (self.change, self.settings, self.history) = (change, settings, history)
    (self.kubeconfig, self.present, self.say) = (kubeconfig, present, say)
  }

  /// Throws only while nothing has been written. Cancellation leaves the change as it is.
  public func run(plans: Bool) async throws -> Ending {
    let client = try HTTPSClient(
      configuration: kubeconfig, options: .init(userAgent: RevertExecutor.userAgent),
      rules: .clientGo())
    defer { client.shutDown() }
    try await history.present().recording?.requireSource(
      client, namespace: change.namespace ?? kubeconfig.namespace)
    var runLimit = Duration.milliseconds(RolloutTracker.grace)
    if let run = try await settings.verification?.run(limit: settings.timeout.duration) {
      if let failure = run.failure {
        report("Stopped: the verification \(failure) before the change.", run.output)
        say("Nothing was written.")
        return .unresolved
      }
      say("The verification passes before the change.")
      runLimit = max(runLimit, run.duration * Self.slowRunFactor)
    }
    var plan: PlanReport?
    var warnings: [String] = []
    if plans {
      let (report, preview) = try await self.plan(on: present())
      if let ending = try await objection(to: report, preview, client) {
        say("Nothing was written.")
        return ending
      }
      (plan, warnings) = (report, preview?.ownerWarnings ?? [])
    }
    let watch = TrialWatch(
      history: history, verification: settings.verification.map { ($0, runLimit) },
      timeout: settings.timeout.duration, say: say)
    return try await carryOut(plan, hasWarned: !warnings.isEmpty, with: client, watch)
  }

  func report(_ heading: String, _ details: [String]) {
    for line in [heading] + details.map({ "  " + $0 }) { say(line) }
  }

  private func plan(on state: PastState) async throws -> (PlanReport, UndoPreview?) {
    for note in state.notes { say(note) }
    if change.isolation != nil {
      say("The command runs twice, first against a fork. --no-plan runs it once, without a plan.")
    }
    return try await PlanRun.plan(
      change, on: state, namespace: kubeconfig.namespace, gate: settings.gate,
      timeLimit: settings.timeout, note: say
    ) { report, fork in
      guard report.error == nil else { return (report, nil) }
      return (report, try await UndoPreview(of: report, in: fork, cluster: settings.cluster))
    }
  }

  /// Prints the plan, and returns nil if the change may be made.
  private func objection(to plan: PlanReport, _ preview: UndoPreview?, _ client: HTTPSClient)
    async throws -> Ending?
  {
    if let losses = preview?.losses, !losses.isEmpty {
      report("Stopped: the change could not be undone without a loss of data.", losses)
      say("No flag lets `try` destroy data; make this part of the change without it.")
      return .rejected
    }
    for line in plan.lines { say(line) }
    guard let preview else { return .unresolved }
    guard plan.exitStatus == 0 else {
      say("Stopped: the plan does not pass.")
      return .rejected
    }
    let start = try await history.read { try await $0.moment(.latest).revision }
    let limits = UndoLimits(for: self, client: client, start: start)
    var obstacles: [String] = []
    for write in plan.consequences.writes {
      obstacles += [try await limits.obstacle(to: write)].compactMap(\.self)
    }
    guard obstacles.isEmpty else {
      report("Stopped: the change could not be undone.", obstacles)
      return .rejected
    }
    if !preview.remainders.isEmpty { report("An undo would leave out:", preview.remainders) }
    for line in preview.ownerWarnings { say(line) }
    return nil
  }
}
