import ClusterChecks
import Keyspace
import KubernetesCore
import LogTools
import PastCluster
import RecordedLog

/// Applies the changes of a history to a kept state, and turns its findings into incidents. The
/// alerts and the page are views of it.
public struct FindingFollower {
  public struct Options: Sendable {
    public var namespace: String?
    public var gate: FindingGate
    public var patience: Patience
    /// Whether each edit gets the findings of a comparison, for `marks`.
    public var marksChanges: Bool = false
    /// Whether alerts get an undo, which can cost a fork of the cluster.
    public var rehearsesUndos: Bool = true
    /// The time that one step spends on causes. Later incidents of a large outage go without.
    public var diagnosisBudget: Duration = .seconds(20)
    /// The time for replaying earlier changes, after which it skips to the present.
    public var replayBudget: Duration = .seconds(60)

    public init(namespace: String?, gate: FindingGate, patience: Patience = Patience()) {
      (self.namespace, self.gate, self.patience) = (namespace, gate, patience)
    }
  }

  /// The most revisions that are replayed.
  public static let replayLimit: Revision = 20_000
  /// Changes within this many milliseconds are applied together.
  private static let stepMilliseconds: UInt64 = 5_000
  private static let markLimit: Int = 2_000

  /// The findings that each edit has brought.
  public private(set) var marks: [KeyVersion: [Finding]] = [:]
  /// The time before which changes may not have been judged.
  public private(set) var completeSince: Int64?
  private let options: Options
  private var tracker: IncidentTracker
  private var losses: LossTracker = LossTracker()
  private var state: FollowedState?
  private(set) var position: Incident.Moment?
  /// The moment at which it last read a state without the changes before it.
  private var beginning: Incident.Moment?
  private var replayTime: Duration = .zero

  public var open: [Incident] { tracker.open }
  public var closed: [Incident] { tracker.closed }
  /// The moment from which a restart continues.
  var resumption: Incident.Moment? { losses.position ?? position }

  public init(_ options: Options, resuming journal: IncidentJournal = IncidentJournal()) {
    self.options = options
    tracker = IncidentTracker(
      patience: options.patience, open: journal.open, closed: journal.closed)
    position = journal.position
  }

  /// Returns the present faults. They are complete, unless that takes longer than `budget`.
  public mutating func faults(budget: Duration)
    -> (findings: [Finding], scope: CheckedScope, revision: Revision)?
  {
    guard let position, let cost = state?.cost, let scope = state?.scope else { return nil }
    if .milliseconds(cost) < budget { state?.settle(at: position) }
    return (failing.sorted(by: Finding.isOrdered), scope, position.revision)
  }

  /// Follows the history to its end, or until `deadline`.
  ///
  /// - Parameter now: Unix milliseconds.
  /// - Returns: Whether it has reached the end.
  @discardableResult
  public mutating func advance(
    in source: any LogSource, now: Int64, deadline: ContinuousClock.Instant? = nil,
    emit: (Alert) -> Void = { _ in }
  ) async throws -> Bool {
    let latest = try await source.moment(.latest)
    let present = Incident.Moment(revision: latest.revision, time: now)
    while true {
      let from = try await prepare(toward: present, retained: latest.retained, in: source)
      guard from.revision < present.revision else { break }
      var began = ContinuousClock.now
      let page = try await source.nextWrites(after: from.revision, through: present.revision)
      for changes in Self.steps(of: page.events) {
        try await step(changes, notAfter: now, in: source, emit: emit)
        replayTime += .now - began
        began = .now
        if let deadline, began > deadline { return false }
      }
      position?.revision = page.through
    }
    replayTime = .zero
    try await judge([], at: present, in: source, emit: emit)
    return true
  }

  private var failing: [Finding] {
    guard let checks = state?.checks else { return [] }
    let all = checks.findings.filter(options.gate.fails)
    // Everything in a namespace fails on its way out.
    let leaving = Set(all.map(\.subject.namespace)).filter(checks.state.isTerminating)
    return all.filter { !leaving.contains($0.subject.namespace) }
  }

  /// Reads the state if the changes cannot keep it up to date, and returns its moment.
  private mutating func prepare(
    toward present: Incident.Moment, retained: ClosedRange<Revision>, in source: any LogSource
  ) async throws -> Incident.Moment {
    var moment = position ?? present
    moment.time = min(moment.time, present.time)
    if !retained.contains(moment.revision) || present.revision - moment.revision > Self.replayLimit
      || replayTime > options.replayBudget
    {
      (moment, state, completeSince, replayTime) = (present, nil, nil, .zero)
    }
    if completeSince == nil { (completeSince, beginning) = (moment.time, moment) }
    position = moment
    if try await state?.isComplete(at: moment.revision, in: source) != true {
      state = nil
      state = try await FollowedState(reading: source, at: moment, namespace: options.namespace)
    }
    return moment
  }

  private static func steps(of changes: [LoggedEvent]) -> [[LoggedEvent]] {
    var (steps, start): ([[LoggedEvent]], UInt64) = ([], 0)
    for change in changes {
      let time = change.timeMilliseconds
      if steps.isEmpty || time - min(time, start) >= stepMilliseconds {
        steps.append([])
        start = time
      }
      steps[steps.count - 1].append(change)
    }
    return steps
  }

  private mutating func step(
    _ changes: [LoggedEvent], notAfter now: Int64, in source: any LogSource, emit: (Alert) -> Void
  ) async throws {
    guard var moment = position, let first = changes.first, let last = changes.last
    else { return }
    let begin = min(Int64(clamping: first.timeMilliseconds), now)
    // The state before these changes has lasted until them.
    if moment == beginning { try await judge([], at: moment, in: source, emit: emit) }
    if begin - moment.time > 1_000 {
      moment.time = begin
      try await judge([], at: moment, in: source, emit: emit)
    }
    moment.revision = last.revision
    moment.time = max(moment.time, min(Int64(clamping: last.timeMilliseconds), now))
    try await judge(changes, at: moment, in: source, emit: emit)
  }

  private mutating func judge(
    _ changes: [LoggedEvent], at now: Incident.Moment, in source: any LogSource,
    emit: (Alert) -> Void
  ) async throws {
    guard let checks = state?.checks, let scope = state?.scope, let previous = position else {
      return
    }
    let before = checks.state
    state?.apply(changes, at: now)
    position = now
    compare(changes, from: before, of: previous, to: checks.state, at: now)
    var starting = StartingServices(checks.state)
    let context = IncidentTracker.Context(
      awaitsPods: { starting.explain($0) },
      hasEnded: { scope.covers($0) && !checks.mayReturn($0) })
    var next = tracker
    var (closed, candidates) = next.update(failing, at: now, context)
    if !candidates.isEmpty {
      // The finding that explains them may be missing.
      state?.settle(at: now)
      next = tracker
      (closed, candidates) = next.update(failing, at: now, context)
    }
    var search = CauseLookup(
      source, at: now, budget: options.diagnosisBudget, rehearsesUndos: options.rehearsesUndos)
    let isFirst = candidates.contains { $0.start == beginning }
    candidates.sort(by: Incident.isWorse)
    for index in candidates.indices {
      await search.explain(&candidates[index], seeksStart: candidates[index].start == beginning)
    }
    try Task.checkCancellation()
    let opened = next.add(candidates)
    tracker = next
    let lost = losses.confirm(through: now.time - options.patience.fault, in: checks.state)
    for alert in await search.notices(of: lost) { emit(alert) }
    for alert in Alert.batch(opened.map(search.alert), isSummary: isFirst) { emit(alert) }
    for alert in Alert.batch(closed.map { Alert(.cleared, $0) }, isSummary: false) { emit(alert) }
  }

  private mutating func compare(
    _ changes: [LoggedEvent], from before: ClusterState, of previous: Incident.Moment,
    to after: ClusterState, at now: Incident.Moment
  ) {
    let comparison = StateComparison(from: before, to: after)
    func isEdit(_ write: LoggedEvent) -> Bool {
      write.isExternal && write.provenance.subresource != "status"
    }
    var lost: [LossTracker.Loss] = []
    let writes = Dictionary(grouping: changes, by: \.key).values.compactMap {
      $0.first(where: \.isDeletion) ?? $0.last(where: isEdit) ?? $0.last
    }
    for change in writes.sorted(by: { $0.revision < $1.revision }) {
      guard let object = Subject(change.key) else { continue }
      var found = comparison.losses(through: object).filter(isWanted)
      lost += found.filter(options.gate.fails).map { LossTracker.Loss(finding: $0, write: change) }
      guard options.marksChanges, isEdit(change) else { continue }
      found += comparison.findings(through: object).filter { finding in
        isWanted(finding) && !found.contains(where: finding.isSameFault)
      }
      if !found.isEmpty { marks[change.version] = Array(found.prefix(10)) }
    }
    if !options.marksChanges { losses.add(lost, from: before, of: previous, at: now.time) }
    guard marks.count > Self.markLimit else { return }
    let middle = marks.keys.map(\.revision).sorted()[marks.count / 2]
    marks = marks.filter { $0.key.revision > middle }
  }

  private func isWanted(_ finding: Finding) -> Bool {
    !options.gate.accepts(finding)
      && finding.subject.namespace == options.namespace ?? finding.subject.namespace
  }
}
