import ChangeOwners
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
    /// Whether it keeps pending faults and the `marks` of edits, in place of making notices.
    public var servesPage: Bool = false
    /// The cluster that an undo names.
    public var target: CommandTarget = .unknown
    /// The longest time for which a message waits for its cause.
    public var diagnosisBudget: Duration = .seconds(20)
    /// The time for replaying earlier changes, after which it skips to the present.
    public var replayBudget: Duration = .seconds(60)

    public init(namespace: String?, gate: FindingGate, patience: Patience = Patience()) {
      (self.namespace, self.gate, self.patience) = (namespace, gate, patience)
    }
  }

  /// The most revisions that are replayed.
  public static let replayLimit: Revision = 20_000
  private static let markLimit: Int = 2_000

  /// The findings that each edit has brought.
  public private(set) var marks: [KeyVersion: [Finding]] = [:]
  /// The time before which changes may not have been judged.
  public private(set) var completeSince: Int64?
  public var interest: SearchInterest = SearchInterest()
  /// Selects the findings from which incidents are made.
  package var counts: @Sendable (Finding) -> Bool = { _ in true }
  private let options: Options
  private var composer: AlertComposer
  private var tracker: IncidentTracker
  private var losses: LossTracker = LossTracker()
  private var state: FollowedState?
  public private(set) var position: Incident.Moment?
  /// The changes after `position` that have been read.
  private var steps: StepQueue = StepQueue()
  /// The moment at which it last read a state without the changes before it.
  private var beginning: Incident.Moment?
  private var replayTime: Duration = .zero
  /// The last revisions whose states were read out of order.
  private var revisited: [Revision] = []

  public var open: [Incident] { tracker.open }
  public var closed: [Incident] { tracker.closed }
  /// The faults that have yet to last long enough, and those that never did.
  public var unconfirmed: [Incident] {
    tracker.pending + tracker.brief.filter { !$0.search.seeksEnd || $0.explanation != nil }
  }
  public var scope: CheckedScope? { state?.scope }
  /// The state at `position`, with all of its findings and those that the gate fails.
  package var present: (state: ClusterState, findings: [Finding], failing: [Finding])? {
    state.map { ($0.checks.state, $0.checks.findings, $0.failing(options.gate)) }
  }
  /// Whether a search that `messages` has started is still to be taken in.
  public var isSearching: Bool { composer.isSearching }
  /// Whether an incident of `interest` has yet to get its first search.
  public var lacksCauses: Bool {
    tracker.searches(for: interest, at: position?.time ?? 0).contains { !$0.isExplained }
  }
  /// The moment from which a restart continues.
  var resumption: Incident.Moment? { composer.position ?? losses.position ?? position }

  public init(_ options: Options, resuming journal: IncidentJournal = IncidentJournal()) {
    self.options = options
    tracker = IncidentTracker(
      patience: options.patience, keepsPending: options.servesPage, open: journal.open,
      closed: journal.closed)
    composer = AlertComposer(target: options.target, budget: options.diagnosisBudget)
    position = journal.position
  }

  /// Takes in the causes that have been found, starts further searches, and returns the messages
  /// that are due. It waits for nothing.
  ///
  /// - Parameters:
  ///   - source: Nil while it cannot be read.
  ///   - now: Unix milliseconds.
  @discardableResult
  public mutating func messages(in source: (any LogSource)?, now: Int64) -> [Alert] {
    guard let position else { return [] }
    return composer.messages(of: &tracker, at: position, now: now, interest: interest, in: source)
  }

  /// Returns the incident that an object had at a revision, and has its cause searched first.
  public mutating func focus(on reference: IncidentReference, in source: any LogSource) async throws
    -> Incident?
  {
    guard let object = Subject(reference.object),
      let moment = try await moment(reference.revision, in: source)
    else { return nil }
    if tracker.incident(of: object, at: moment) == nil { try await revisit(moment, in: source) }
    let incident = tracker.incident(of: object, at: moment)
    interest.focus = incident?.handle
    return incident
  }

  /// Takes the past incidents of the alerts on the same history, and returns whether it has reached
  /// them all.
  public mutating func adoptPast(of journal: IncidentJournal) -> Bool {
    let revision = position?.revision ?? 0
    tracker.adopt(
      closed: journal.closed.filter { $0.concerns(namespace: options.namespace) }, through: revision
    )
    return journal.position?.revision ?? 0 <= revision
  }

  /// Adds the faults of a revision from before it began to follow.
  public mutating func revisit(_ revision: Revision, in source: any LogSource) async throws {
    guard revision < beginning?.revision ?? 0, let moment = try await moment(revision, in: source)
    else { return }
    try await revisit(moment, in: source)
  }

  /// Reads only the time of a revision that it has passed, and returns nil for a later one.
  private func moment(_ revision: Revision, in source: any LogSource) async throws
    -> Incident.Moment?
  {
    guard revision <= position?.revision ?? 0 else { return nil }
    do {
      let time = try await source.moment(.revision(revision)).timeMilliseconds
      return Incident.Moment(revision: revision, time: Int64(clamping: time ?? 0))
    } catch let error as LogToolError where error.kind == .compacted {
      return Incident.Moment(revision: revision, time: 0)
    }
  }

  private mutating func revisit(_ moment: Incident.Moment, in source: any LogSource) async throws {
    guard let position, moment.time > 0, !revisited.contains(moment.revision) else { return }
    let past = try await FollowedState(reading: source, at: moment, namespace: options.namespace)
    var starting = StartingServices(past.checks.state)
    tracker.revisit(
      past.failing(options.gate), at: moment,
      before: beginning.flatMap { $0.revision > moment.revision ? $0 : nil } ?? position,
      IncidentTracker.Context(awaitsPods: { starting.explain($0) }))
    revisited = revisited.suffix(15) + [moment.revision]
  }

  /// Follows the history to its end, or until `deadline`.
  ///
  /// - Parameter now: Unix milliseconds.
  /// - Returns: Whether it has reached the end.
  @discardableResult
  public mutating func advance(
    in source: any LogSource, now: Int64, deadline: ContinuousClock.Instant? = nil
  ) async throws -> Bool {
    let latest = try await source.moment(.latest)
    let present = Incident.Moment(revision: latest.revision, time: now)
    while try await read(toward: present, retained: latest.retained, in: source, until: deadline) {
      judgeSteps(notAfter: now, until: deadline)
      if let deadline, .now > deadline { return false }
    }
    arrive(at: present)
    return true
  }

  /// Follows a history to its present end, and returns its last view. It holds no view of a recording
  /// while it judges writes, because an old view keeps the recorder's write-ahead log growing.
  ///
  /// - Parameter lifetime: The longest time for which it reads from one view.
  mutating func advance(
    opening open: () async throws -> any LogSource, every lifetime: Duration, now: Int64
  ) async throws -> any LogSource {
    var present = Incident.Moment(revision: .max, time: now)
    while true {
      do {
        let source = try await open()
        guard source.recording != nil else {
          try await advance(in: source, now: now)
          return source
        }
        let (latest, deadline) = (try await source.moment(.latest), ContinuousClock.now + lifetime)
        present.revision = min(present.revision, latest.revision)
        if try await !read(toward: present, retained: latest.retained, in: source, until: deadline)
        {
          arrive(at: present)
          return source
        }
      }
      judgeSteps(notAfter: now, until: nil)
    }
  }

  /// Reads until a step is complete or `deadline` has passed, and returns whether it is behind.
  private mutating func read(
    toward present: Incident.Moment, retained: ClosedRange<Revision>, in source: any LogSource,
    until deadline: ContinuousClock.Instant?
  ) async throws -> Bool {
    let from = try await prepare(toward: present, retained: retained, in: source)
    guard from.revision < present.revision else { return false }
    // After a failed read, the source may be another one.
    var queue = exchange(&steps, with: StepQueue())
    let began = ContinuousClock.now
    while !queue.hasStep {
      let start = max(from.revision, queue.through)
      if start < present.revision {
        let page = try await source.nextWrites(after: start, through: present.revision)
        queue.add(page.events, through: page.through)
      }
      if queue.through >= present.revision { queue.flush() }
      if let deadline, .now > deadline { break }
    }
    steps = queue
    replayTime += .now - began
    return true
  }

  private mutating func judgeSteps(notAfter now: Int64, until deadline: ContinuousClock.Instant?) {
    while let step = steps.next() {
      let began = ContinuousClock.now
      judge(step, notAfter: now)
      position?.revision = step.through
      replayTime += .now - began
      if let deadline, .now > deadline { return }
    }
  }

  private mutating func arrive(at present: Incident.Moment) {
    (replayTime, steps) = (.zero, StepQueue())
    judge([], at: present, clock: present.time)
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
      (state, steps) = (nil, StepQueue())
      state = try await FollowedState(reading: source, at: moment, namespace: options.namespace)
    }
    return moment
  }

  private mutating func judge(_ step: StepQueue.Step, notAfter now: Int64) {
    let changes = step.writes
    guard var moment = position, let first = changes.first, let last = changes.last
    else { return }
    let begin = min(Int64(clamping: first.timeMilliseconds), now)
    // The state before these changes has lasted until them.
    if moment == beginning { judge([], at: moment, clock: now) }
    if begin - moment.time > 1_000 {
      moment.time = begin
      judge([], at: moment, clock: now)
    }
    moment.revision = last.revision
    moment.time = max(moment.time, min(Int64(clamping: last.timeMilliseconds), now))
    judge(changes, at: moment, clock: now)
  }

  private mutating func judge(_ changes: [LoggedEvent], at now: Incident.Moment, clock: Int64) {
    guard let checks = state?.checks, let scope = state?.scope, let previous = position else {
      return
    }
    let (before, gate) = (checks.state, options.gate)
    state?.apply(changes, at: now)
    position = now
    compare(changes, from: before, of: previous, to: checks.state, at: now)
    var starting = StartingServices(checks.state)
    let context = IncidentTracker.Context(
      awaitsPods: { starting.explain($0) },
      hasEnded: { scope.covers($0) && !checks.mayReturn($0) },
      ending: { checks.ending(of: $0, gate) }, isInstallation: checks.isInstallation,
      beginning: beginning)
    var next = tracker
    if next.update(state?.failing(gate).filter(counts) ?? [], at: now, context) {
      // The finding that explains the new incidents may be missing.
      state?.settle(at: now)
      next = tracker
      next.update(state?.failing(gate).filter(counts) ?? [], at: now, context)
    }
    tracker = next
    let edits = changes.filter { $0.isEdit && !$0.isByAutoscaler }
    tracker.noteEdits(of: Set(edits.compactMap { Subject($0.key) }))
    guard let unjudged = losses.position else { return }
    let lost = losses.confirm(through: now.time - options.patience.fault, in: checks.state)
    composer.add(lost, after: unjudged, now: clock)
  }

  private mutating func compare(
    _ changes: [LoggedEvent], from before: ClusterState, of previous: Incident.Moment,
    to after: ClusterState, at now: Incident.Moment
  ) {
    var comparison = StepComparison(of: changes, from: before, to: after)
    var lost: [LossTracker.Loss] = []
    for history in comparison.histories {
      let own = comparison.losses(in: history).filter { isWanted($0.finding) }
      lost += own.filter { options.gate.fails(on: $0.finding) }
      guard options.servesPage else { continue }
      let others = comparison.findings(in: history).filter { other in
        isWanted(other.finding) && !own.contains { $0.finding.isSameFault(as: other.finding) }
      }
      let edited = (own + others).filter(\.write.isEdit)
      for (version, effects) in Dictionary(grouping: edited, by: \.write.version) {
        marks[version] = effects.prefix(10).map(\.finding)
      }
    }
    if !options.servesPage { losses.add(lost, from: before, of: previous, at: now.time) }
    guard marks.count > Self.markLimit else { return }
    let middle = marks.keys.map(\.revision).sorted()[marks.count / 2]
    marks = marks.filter { $0.key.revision > middle }
  }

  private func isWanted(_ finding: Finding) -> Bool {
    !options.gate.accepts(finding)
      && finding.subject.namespace == options.namespace ?? finding.subject.namespace
  }
}
