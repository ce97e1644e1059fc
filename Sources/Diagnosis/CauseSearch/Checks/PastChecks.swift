import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import PastCluster
import RecordedLog

/// Runs checks at past revisions, and loads only the objects that they read.
final class PastChecks {
  /// A revision, in which some objects may be replaced.
  struct State {
    var revision: Revision
    /// A nil version removes its object.
    var replaced: [Key: LoggedEvent?] = [:]
    /// These apply only where the revision has no object.
    var added: [Key: LoggedEvent] = [:]
  }

  private struct Snapshot {
    var loaded: Set<Subject> = []
    var events: [Key: LoggedEvent] = [:]
  }

  private static let cachedRevisions: Int = 4

  let source: any LogSource
  /// The newest state of interest.
  let now: Instant
  let oldest: Revision
  /// The collections of namespaces that a check needed and the caller may not list.
  private(set) var unreadable: Set<Subject> = []
  /// The reads of the last run.
  private(set) var reads: Set<Subject> = []
  /// The limits that have cut a search short, as sentences.
  var limits: Set<String> = []
  /// The time at which each revision is checked, as far as it is known.
  var times: [Revision: UInt64]
  var includesRoutine: Bool = false
  var workloadEdits: [Subject: [Change]] = [:]

  private(set) var coverage: Coverage?
  private var probed: Set<String> = []
  private var snapshots: [Revision: Snapshot] = [:]
  /// The cached revisions other than `now`, the least recently used first.
  private var used: [Revision] = []

  /// - Parameter revision: `.max` is the present, which is checked at the clock's time.
  init(source: any LogSource, at revision: Revision) async throws {
    let moment = try await source.moment(revision == .max ? .latest : .revision(revision))
    let written = moment.timeMilliseconds ?? moment.oldestMilliseconds ?? 0
    let clock = revision == .max ? UInt64(clamping: Timestamp.now.milliseconds) : 0
    self.source = source
    now = Instant(revision: moment.revision, time: max(written, clock))
    oldest = max(1, moment.retained.lowerBound)
    times = [now.revision: now.time]
  }

  var present: State { State(revision: now.revision) }

  /// Records that a search needed a write that is compacted.
  func noteStartOfHistory() { limits.insert("The history begins at revision \(oldest).") }

  /// Returns the findings about some objects; with `base`, those that this state did not have.
  func findings(of subjects: [Subject], since base: State? = nil) async throws -> [Finding] {
    try await run(in: [present] + (base.map { [$0] } ?? []), reading: reads.union(subjects)) {
      Checks.examine(subjects, in: $0[0], since: $0.dropFirst().first)
    }
  }

  func has(_ finding: Finding, in state: State) async throws -> Bool {
    try await findings(like: finding, in: state).contains(where: finding.isSameFault)
  }

  /// Repeats the check of a finding in another state.
  func findings(like finding: Finding, in state: State) async throws -> [Finding] {
    try await run(in: [state], reading: Set(finding.reads)) {
      Checks.examine([finding.subject], in: $0[0], check: finding.check)
    }
  }

  /// Repeats `body` until the states hold everything that it reads.
  ///
  /// - Parameter expected: A guess of the reads, which saves requests.
  func run<Value>(
    in states: [State], reading expected: Set<Subject>,
    _ body: ([ClusterState]) -> (Value, [Subject])
  ) async throws -> Value {
    let time = Timestamp(milliseconds: Int64(clamping: try await time(of: states[0].revision)))
    var wanted = expected
    while true {
      var (inputs, loaded): ([ClusterState], [Set<Subject>]) = ([], [])
      for state in states {
        let snapshot = try await load(wanted, at: state.revision)
        var events = snapshot.events.merging(state.added) { own, _ in own }
        for (key, version) in state.replaced { events[key] = version }
        var coverage = try await coverage(of: wanted)
        if events.values.contains(where: \.isRedacted) {
          coverage.withhold(Subject.secretValues.resource)
        }
        var input = ClusterState(
          entries: events.values.map(Self.entry), coverage: coverage, time: time)
        input.isForeign = source.recording?.cluster.foreign != nil
        inputs.append(input)
        loaded.append(snapshot.loaded)
      }
      let (value, read) = body(inputs)
      wanted = Set(read)
      guard wanted.allSatisfy({ loaded.allSatisfy($0.isCovered) }) else { continue }
      reads = wanted
      return value
    }
  }

  /// Returns objects and the members of collections, in key order.
  func objects(_ subjects: Set<Subject>, at revision: Revision? = nil) async throws -> [LoggedEvent]
  {
    let selection = KeySelection(subjects)
    return try await load(subjects, at: revision ?? now.revision).events.values
      .filter { selection.contains($0.key) }.sorted { $0.key < $1.key }
  }

  func canList(_ collections: Set<Subject>) async throws -> Bool {
    try await collections.allSatisfy(coverage(of: collections).includes)
  }

  private func time(of revision: Revision) async throws -> UInt64 {
    if let known = times[revision] { return known }
    let moment = try await source.moment(.revision(revision))
    times[revision] = moment.timeMilliseconds ?? moment.oldestMilliseconds
    return times[revision] ?? 0
  }

  private func coverage(of subjects: Set<Subject>) async throws -> Coverage {
    var known = if let coverage { coverage } else { try await source.coverage(at: now.revision) }
    let namespaces = Set(subjects.map(\.namespace)).subtracting(probed)
    try await source.refine(&known, in: namespaces, at: now.revision)
    probed.formUnion(namespaces)
    unreadable.formUnion(
      subjects.map(\.collection).filter { !$0.namespace.isEmpty && !known.includes($0) })
    coverage = known
    return known
  }

  private func load(_ subjects: Set<Subject>, at revision: Revision) async throws -> Snapshot {
    _ = try await coverage(of: subjects)
    var snapshot = snapshots.removeValue(forKey: revision) ?? Snapshot()
    let missing = subjects.filter { !$0.isCovered(by: snapshot.loaded) }
    for event in try await source.objects(KeySelection(missing), at: revision) {
      snapshot.events[event.key] = event
    }
    snapshot.loaded.formUnion(missing)
    snapshots[revision] = snapshot
    if revision != now.revision { used = used.filter { $0 != revision } + [revision] }
    if used.count > Self.cachedRevisions { snapshots[used.removeFirst()] = nil }
    return snapshot
  }

  private static func entry(_ event: LoggedEvent) -> Entry {
    let redacted = event.isRedacted ? event.object.map(SecretRedaction.emptied) : nil
    return Entry(
      key: event.key, value: redacted?.serialized() ?? event.value,
      createRevision: event.createRevision, modRevision: event.revision)
  }
}
