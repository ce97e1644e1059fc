import CauseSearch
import ClusterChecks
import Keyspace
import LogTools
import PastCluster
import RecordedLog
import UserText

/// Repeats the checks as a history grows, and reports each finding that appears or clears.
public struct FindingFollower {
  /// Some findings, such as an expired certificate, need no write.
  private static let longestInterval: Duration = .seconds(60)
  /// The time that one round spends on causes. Later findings of a large outage go without.
  private static let diagnosisBudget: Duration = .seconds(20)

  private let cluster: String
  private let namespace: String?
  private let gate: FindingGate
  private let patience: Duration
  private let began: ContinuousClock.Instant = .now
  private var tracker: FindingTracker
  private var checked: (revision: Revision, time: ContinuousClock.Instant)?
  private var outage: (since: ContinuousClock.Instant, isReported: Bool)?
  private var notices: [String]?

  /// - Parameters:
  ///   - cluster: The name in alerts.
  ///   - patience: The time for which a finding, its absence or an interruption must last.
  public init(cluster: String, namespace: String?, gate: FindingGate, patience: Duration) {
    self.cluster = cluster
    self.namespace = namespace
    self.gate = gate
    self.patience = patience
    tracker = FindingTracker(patience: patience)
  }

  /// Runs until the task is cancelled.
  ///
  /// - Parameters:
  ///   - open: Returns a history with every write so far.
  ///   - note: Receives the new gaps of a recording.
  public mutating func run(
    open: () async throws -> any LogSource, note: (String) -> Void, emit: (Alert) -> Void
  ) async throws {
    while true {
      var cost = Duration.zero
      do {
        let source = try await open()
        let lines = try await source.recording?.notices() ?? []
        for line in lines where notices?.contains(line) == false { note(line) }
        notices = lines
        if let gap = source.recording?.interruption { throw LogToolError(gap.cause) }
        cost = try await check(source, emit: emit)
        if outage.take()?.isReported == true { emit(Alert(state: .resumed, cluster: cluster)) }
      } catch {
        try Task.checkCancellation()
        let (since, wasReported) = outage ?? (.now, false)
        let isDue = .now - since >= patience
        if isDue, !wasReported {
          emit(Alert(state: .interrupted, cluster: cluster, detail: "\(error)"))
        }
        (outage, checked) = ((since, isDue), nil)
      }
      // The checks of a large cluster take at most a third of a core.
      try await Task.sleep(for: max(.seconds(1), cost * 2))
    }
  }

  /// Returns the time that the checks took.
  private mutating func check(_ source: any LogSource, emit: (Alert) -> Void) async throws
    -> Duration
  {
    let (revision, start) = (try await source.moment(.latest).revision, ContinuousClock.now)
    if let checked, !tracker.isWaiting, start - checked.time < Self.longestInterval {
      var filter = LogFilter()
      filter.includesLeaseRenewals = false
      let page = try await source.changes(
        ChangeQuery(filter, after: checked.revision, through: revision, limit: 1))
      self.checked?.revision = revision
      if page.changes.isEmpty, page.next == nil { return .zero }
    }
    let state = try await PastState(reading: source, at: revision, namespace: nil, scope: namespace)
    let findings = Checks.findings(in: state.checked, namespace: namespace ?? state.namespace)
    var starting = StartingServices(entries: state.entries)
    let transitions = tracker.update(findings.filter(gate.fails), at: start - began) {
      starting.explain($0)
    } isChecked: {
      CheckedScope(state).covers($0)
    }
    checked = (revision, start)
    let (cost, deadline) = (ContinuousClock.now - start, ContinuousClock.now + Self.diagnosisBudget)
    for transition in transitions {
      switch transition {
      case .cleared(let finding): emit(Alert(state: .cleared, cluster: cluster, finding: finding))
      case .appeared(let finding):
        emit(await alert(for: finding, in: source, diagnoses: .now < deadline))
      }
    }
    return cost
  }

  private func alert(
    for finding: Finding, in source: any LogSource, diagnoses: Bool
  ) async -> Alert {
    var alert = Alert(state: .appeared, cluster: cluster, finding: finding)
    guard let object = ObjectReference(key: finding.subject.key) else { return alert }
    var answer: Answer
    do {
      guard diagnoses else { throw LogToolError("too many faults appeared at once") }
      answer = try await source.diagnosis(of: object, at: .max, Question(finding: finding)).answer
      // The fault may have been repaired since the check.
      if answer.change == nil, let revision = checked?.revision,
        try await source.moment(.latest).revision > revision
      {
        answer = try await source.diagnosis(of: object, at: revision, Question(finding: finding))
          .answer
      }
    } catch {
      alert.detail =
        "The search was cut short: \(error). For the cause, run: taffrail why "
        + ShellWord.quoted(object.description) + source.commandFlags
      return alert
    }
    (alert.change, alert.revertCommand) = (answer.change, answer.undo?.command)
    (alert.origin, alert.undoCommand, alert.undoNotes) = (
      answer.origin, answer.lastingCommand, answer.undoNotes
    )
    if !answer.limits.isEmpty {
      alert.detail =
        "The search for its cause was cut short. " + answer.limits.joined(separator: " ")
    }
    if let write = alert.change?.event,
      let change = try? await source.lastChange(of: write.key, notAfter: write.revision)
    {
      alert.change = change
    }
    alert.isSuspect = answer.verdict == .likely
    return alert
  }
}
