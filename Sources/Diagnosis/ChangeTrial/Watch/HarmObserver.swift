import CauseSearch
import ClusterChecks
import FindingAlerts
import Keyspace
import KubernetesCore
import LogHistory

/// Follows the checks from the moment before a change, and selects the faults that are its doing.
///
/// A fault counts once it has lasted as long as an alert requires. Within the change's reach it
/// counts unless `why` names another writer's change, and elsewhere only if `why` names this one.
struct HarmObserver {
  struct Observation {
    var harms: [Finding] = []
    /// The faults within reach that have yet to count, and the harms.
    var suspected: [Finding] = []
    /// The faults within reach that were there before.
    var earlier: [Finding] = []
    /// The faults that another writer has just been found to have caused, as sentences.
    var dismissed: [String] = []
    var inProgress: [WorkloadProgress] = []
    var isInterrupted: Bool = false
  }

  /// Bounds the searches for the causes of faults that are out of reach.
  private static let distantSearchLimit: Int = 32
  private static let searchesPerLook: Int = 4
  /// The scope rests this many times the duration of its renewal.
  private static let restFactor: Int = 30

  let start: Revision
  /// The resources without which the checks say little, and that could not be read.
  let unread: [String]
  /// As of the last look.
  private(set) var runsLeft: RunsLeft = RunsLeft()
  private let before: ClusterState
  private let baseline: Baseline
  private let gate: FindingGate
  private var follower: FindingFollower
  private var written: Set<Subject> = []
  private var revisions: Set<Revision> = []
  /// The workloads whose failure the user has accepted, or another writer has caused.
  private var waived: Set<Subject> = []
  private var scope: ChangeScope
  private var scopeExpiry: ContinuousClock.Instant = .now
  private var former: [Subject: WorkloadProgress?] = [:]
  private var rollouts: RolloutTracker = RolloutTracker()
  /// Whether each fault whose cause was searched is the change's.
  private var blame: [Finding.Identity: Bool] = [:]
  private var distantSearches: Int = 0
  private var jobs: JobFailures?
  /// A recovery ignores failed runs: no undo repairs one, and the next may be a day away.
  private var isRecovering: Bool = false
  private var earlierRuns: EarlierRuns?

  /// The Jobs from before the change that have failed after it disturbed them.
  var lostJobs: [Subject] { jobs?.lost.subtracting(waived).sorted() ?? [] }

  /// Reads the present as the state before the change.
  init(reading source: any LogSource, gate: FindingGate) async throws {
    follower = FindingFollower(.init(namespace: nil, gate: gate))
    follower.counts = { _ in false }
    try await follower.advance(in: source, now: Timestamp.now.milliseconds)
    guard let present = follower.present, let position = follower.position else {
      throw LogToolError("the cluster's state could not be read", kind: .unavailable)
    }
    (start, before, self.gate) = (position.revision, present.state, gate)
    (baseline, scope) = (Baseline(present.findings), ChangeScope(of: [], in: []))
    unread = present.findings.filter {
      $0.kind == .unreadable
        && ($0.severity == .unknown || $0.subject.isOne(of: .daemonSets, .cronJobs, .jobs))
    }.map(\.subject.resource).sorted()
  }

  /// - Parameter accepted: The findings of the plan that the user has accepted.
  mutating func watch(_ writes: TrialWrites.Found, as changes: [Change], accepted: [Finding]) {
    written = Set(writes.events.compactMap { Subject($0.key) } + writes.missing)
    revisions = Set(writes.events.map(\.revision))
    jobs = JobFailures(after: start, in: before, changes: changes)
    earlierRuns = EarlierRuns(in: before, changes: changes)
    waived = Set(accepted.filter { $0.blocksCompletion && $0.kind.has(.stallsFork) }.map(\.subject))
  }

  /// Starts to wait for the rollouts of an undo.
  mutating func beginRecovery() {
    (rollouts, scopeExpiry, isRecovering) = (RolloutTracker(), .now, true)
  }

  /// - Parameter time: The milliseconds since the watch began.
  mutating func observe(_ source: any LogSource, at time: Int64) async throws -> Observation {
    try await follower.advance(in: source, now: Timestamp.now.milliseconds)
    guard let present = follower.present, let position = follower.position else {
      return Observation()
    }
    let workloads = workloads(in: present.state)
    let (reach, current) = (scope.members, workloads.values.map(\.now))
    try await jobs?.read(source, through: position.revision, in: present.state, reach: reach)
    let stuck = try await jobs?.stuckCronJobs(among: current, source, in: present.state) ?? []
    runsLeft = RunsLeft(of: workloads.keys, before: before, now: present.state)
    let runs = workloads.values.filter { $0.now.isJob || $0.now.failure != nil }.map(\.now.subject)
    let ignored = waived.union(isRecovering ? lostJobs : []).union(
      runs.filter { earlierRuns?.contains($0, present.state.object($0)) == true })
    rollouts.observe(workloads.values.filter { !ignored.contains($0.now.subject) }, at: time)
    // A running Job is incomplete, which excuses nothing that the change does to it.
    let excusable = workloads.filter { !$0.value.now.isJob || ignored.contains($0.key) }
    let isNew: @Sendable (Finding) -> Bool = { [baseline, written, waived] finding in
      // `jobs` judges the runs of a CronJob, of which the checks see only those that are kept.
      let isOfRuns =
        finding.kind == .jobFailed && finding.subject.isOne(of: .cronJobs)
        && workloads[finding.subject] != nil
      let isExplained =
        isOfRuns
        ? !stuck.contains(finding.subject)
        : baseline.explains(finding, rollout: excusable[finding.subject])
      return !isExplained && !(finding.isSymptom && waived.contains(finding.subject))
        && !finding.kind.has(.causedByTime)
        && !finding.dependencies.contains { $0.isOne(of: .nodes) && !written.contains($0) }
    }
    let gaps = rollouts.gaps
    follower.counts = { isNew($0) && !RolloutTracker.isExcused($0, by: gaps) }

    let lasting = Set(follower.open.flatMap(\.findings).map(\.identity))
    let roots = Set(follower.open.map(\.root.identity))
    let fresh = present.failing.filter(isNew).sorted(by: Finding.isOrdered)
    let logged = (jobs?.findings ?? []).filter {
      !isRecovering && !rollouts.failures.map(\.identity).contains($0.identity)
    }
    let failures = (rollouts.failures + logged).filter {
      gate.fails(on: accepting($0, in: present.state))
    }
    let due = failures + fresh.filter { lasting.contains($0.identity) && follower.counts($0) }
    var observation = Observation()
    let distant = due.filter { !scope.includes($0) && roots.contains($0.identity) }
    for finding in (due.filter(scope.includes) + distant).filter({ blame[$0.identity] == nil })
      .prefix(Self.searchesPerLook) where !blame.values.contains(true)
    {
      observation.dismissed += try await assignBlame(for: finding, in: source)
    }
    let counts = { [blame, scope] (finding: Finding) in
      blame[finding.identity] ?? scope.includes(finding)
    }
    observation.suspected =
      (failures + fresh).filter(counts) + (isRecovering ? runsLeft.outdated : [])
    observation.harms = due.contains { blame[$0.identity] == true } ? due.filter(counts) : []
    observation.earlier = present.failing.filter {
      scope.includes($0) && baseline.explains($0, rollout: workloads[$0.subject])
    }.sorted(by: Finding.isOrdered)
    observation.inProgress = rollouts.inProgress
    observation.isInterrupted = rollouts.interruptsService
    return observation
  }

  private mutating func workloads(in state: ClusterState) -> [Subject: Rollout] {
    // An operator creates its workloads some time after the change.
    if .now >= scopeExpiry {
      let cost = ContinuousClock().measure {
        scope = ChangeScope(of: written, in: [before, state])
      }
      scopeExpiry = .now + cost * Self.restFactor
    }
    let present = state.progress(of: scope.members)
    let unknown = present.keys.filter { former[$0] == nil }
    let earlier = before.progress(of: unknown)
    for subject in unknown { former[subject] = .some(earlier[subject]) }
    return present.mapValues { now in
      Rollout(
        before: former[now.subject] ?? nil, now: now, isTouched: scope.touched.contains(now.subject)
      )
    }
  }

  private func accepting(_ finding: Finding, in state: ClusterState) -> Finding {
    var finding = finding
    finding.accept(byAnnotationOf: state.object(finding.subject))
    return finding
  }

  /// Returns a sentence if a fault within reach is another writer's.
  private mutating func assignBlame(for finding: Finding, in source: any LogSource) async throws
    -> [String]
  {
    let isNear = scope.includes(finding)
    if !isNear { distantSearches += 1 }
    var answer: Answer?
    if isNear || distantSearches <= Self.distantSearchLimit,
      let object = ObjectReference(key: finding.subject.key)
    {
      var question = Question(finding: finding.check.isEmpty ? nil : finding)
      question.isKnownToFail = finding.check.isEmpty
      do { answer = try await source.diagnosis(of: object, at: .max, question).answer } catch let
        error as LogToolError where error.kind != .unavailable
      {
        // The reach of the change decides alone.
      }
    }
    blame[finding.identity] = isNear
    guard let answer, [.proven, .likely].contains(answer.verdict), let cause = answer.change?.event
    else { return [] }
    let causes = [cause] + answer.companions.map(\.change.event)
    if causes.contains(where: { revisions.contains($0.revision) }) {
      blame[finding.identity] = true
    }
    let isShared =
      answer.verdict != .proven && Subject(cause.key).map(written.contains) == true
      && answer.suspects.contains { revisions.contains($0.change.event.revision) }
    guard isNear, cause.revision > start, cause.isExternal, cause.program != "taffrail-revert",
      !isShared, !causes.contains(where: { revisions.contains($0.revision) })
    else { return [] }
    blame[finding.identity] = false
    if finding.isSymptom { waived.insert(finding.subject) }
    return [
      "Not counted: \(finding.subject): \(finding.message). Its cause is revision "
        + "\(cause.revision), by \(cause.who)."
    ]
  }
}
