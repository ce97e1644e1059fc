import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds the Jobs that a change has made fail. It reads the log, because a TTL or a history limit
/// can remove a Job between two looks.
struct JobFailures {
  private static let maximumWritesBetweenRuns: Int = 32

  /// One for each Job or owner within the change's reach.
  private(set) var findings: [Finding] = []
  /// The Jobs that ran before the change, and that it has made fail.
  private(set) var lost: Set<Subject> = []
  /// Whether each stuck run is the change's, by UID.
  private var isBlamed: [String: Bool] = [:]
  private let before: ClusterState
  private var position: Revision
  /// The revision of the change's first write.
  private let first: Revision
  /// The revision of the change's last write to each object; the maximum for a deletion.
  private let written: [Key: Revision]
  private let earlierRuns: EarlierRuns
  /// Read when it is first needed.
  private var undone: [UndoneChange]?
  /// The owners whose last run before the change has failed.
  private var failing: Set<Subject> = []

  /// - Parameter changes: The writes of the change, oldest first.
  init(after start: Revision, in before: ClusterState, changes: [Change]) {
    (self.before, position, first) = (before, start, changes.first?.event.revision ?? start)
    let ends = changes.map(\.event).map {
      ($0.key, $0.isDeletion || $0.provenance.verb == "delete" ? .max : $0.revision)
    }
    written = Dictionary(ends) { $1 }
    earlierRuns = EarlierRuns(in: before, changes: changes)
  }

  /// - Parameters:
  ///   - state: The state at `revision`.
  ///   - reach: The objects that the change reaches.
  mutating func read(
    _ source: any LogSource, through revision: Revision, in state: ClusterState, reach: Set<Subject>
  ) async throws {
    guard position < revision else { return }
    var query = ChangeQuery(after: position, through: revision, limit: ChangeQuery.maximumLimit)
    query.filter.resources = [GroupVersionResource.jobs.description]
    let namespaces = Set(reach.map(\.namespace))
    try await source.forEachPage(query) { page in
      for event in page.map(\.event) where event.revision > written[event.key] ?? 0 {
        guard let job = Subject(event.key), namespaces.contains(job.namespace),
          event.isDeletion || Self.failure(of: state.object(job), as: job) != nil,
          let last = try await source.lastChange(of: event.key, notAfter: event.revision)
        else { continue }
        let version = last.event.object == nil ? last.previous : last.event
        try await observe(version, as: job, in: state, reach, source)
      }
      return true
    }
    position = revision
  }

  /// Returns the CronJobs with a run that is stuck because of the change.
  ///
  /// - Parameter workloads: Those that the change reaches, in `state`.
  mutating func stuckCronJobs(
    among workloads: [WorkloadProgress], _ source: any LogSource, in state: ClusterState
  ) async throws -> Set<Subject> {
    var found: Set<Subject> = []
    for workload in workloads {
      // Names sort by the scheduled time, and an earlier run's failure excuses the later ones.
      for job in workload.stuckRuns.sorted() {
        guard let uid = state.object(job)?.meta.uid else { continue }
        if isBlamed[uid] == nil,
          let version = try await source.lastChange(of: job.key, notAfter: position)?.event
        {
          let reach: Set<Subject> = [workload.subject, job]
          isBlamed[uid] = try await victim(of: version, as: job, in: state, reach, source) != nil
        }
        if isBlamed[uid] == true { found.insert(workload.subject) }
      }
    }
    return found
  }

  private mutating func observe(
    _ version: LoggedEvent?, as job: Subject, in state: ClusterState, _ reach: Set<Subject>,
    _ source: any LogSource
  ) async throws {
    guard let version, let object = version.object, let failure = Self.failure(of: object, as: job)
    else { return }
    let former = before.object(job).flatMap { $0.meta.uid == object.meta.uid ? $0 : nil }
    guard Self.failure(of: former, as: job) == nil,
      let subject = try await victim(of: version, as: job, in: state, reach, source)
    else { return }
    if former != nil { lost.insert(job) }
    guard !findings.contains(where: { $0.subject == subject }) else { return }
    let lead = subject == job ? "" : "its Job \(job.name) "
    findings.append(Finding(.harm, .jobFailed, subject, "\(lead)has failed: \(failure)"))
  }

  /// Returns the failing Job or its owner; nil if the failure is not the change's.
  private mutating func victim(
    of version: LoggedEvent, as job: Subject, in state: ClusterState, _ reach: Set<Subject>,
    _ source: any LogSource
  ) async throws -> Subject? {
    guard let object = version.object else { return nil }
    let controller = written[job.key] == nil ? object.meta.controller : nil
    let owner = controller.flatMap { owner in
      reach.first { $0.name == owner.name && state.object($0)?.meta.uid == owner.uid }
    }
    if let owner, version.createRevision < first, !earlierRuns.isDisturbed(object) {
      let created = object.meta.creationTimestamp?.seconds ?? 0
      let isUndone = try await undoneChanges(source).contains {
        $0.revision < version.createRevision && created <= $0.end
      }
      if !isUndone, try await !Self.followsSuccess(version, of: owner, source) {
        failing.insert(owner)
      }
      return nil
    }
    guard let subject = owner ?? (reach.contains(job) ? job : nil),
      owner != nil || !earlierRuns.contains(job, object), !failing.contains(subject)
    else { return nil }
    guard try await !wasFailing(subject, source) else {
      failing.insert(subject)
      return nil
    }
    return subject
  }

  /// Whether a run began after one that succeeded, with no edit of its CronJob in between. The change
  /// may then have broken it, so its failure excuses no later run.
  private static func followsSuccess(_ run: LoggedEvent, of owner: Subject, _ source: any LogSource)
    async throws -> Bool
  {
    guard owner.isOne(of: .cronJobs) else { return false }
    do {
      var write = try await source.lastChange(of: owner.key, notAfter: run.createRevision - 1)
      guard let cronJob = write?.event.object.map({ BatchV1.CronJob($0) }),
        let success = cronJob.status.lastSuccessfulTime,
        success.seconds >= cronJob.status.lastScheduleTime?.seconds ?? 0
      else { return false }
      // Back to the version from which the successful run was made.
      for _ in 0..<maximumWritesBetweenRuns {
        guard let previous = write?.previous,
          let earlier = previous.object.map({ BatchV1.CronJob($0) })
        else { return write?.event.previousRevision == 0 }
        guard earlier.spec == cronJob.spec else { return false }
        if earlier.status.lastScheduleTime != cronJob.status.lastScheduleTime { return true }
        write = try await source.lastChange(of: owner.key, notAfter: previous.revision)
      }
      // No edit was found, and an excuse needs one.
      return true
    } catch let error as LogToolError where error.kind != .unavailable {
      return false
    }
  }

  private static func failure(of object: JSONValue?, as job: Subject) -> String? {
    var object = object
    object?.meta.deletionTimestamp = nil
    return WorkloadCounts(object, as: job)?.failure
  }

  private mutating func undoneChanges(_ source: any LogSource) async throws -> [UndoneChange] {
    if let undone { return undone }
    let series = try await UndoneChange.series(of: written.keys.sorted(), before: first, in: source)
    undone = series
    return series
  }

  /// Whether a CronJob's last run before the change has not succeeded. Runs under a change that was
  /// undone say nothing about it.
  private mutating func wasFailing(_ subject: Subject, _ source: any LogSource) async throws -> Bool
  {
    guard subject.isOne(of: .cronJobs), let object = before.object(subject) else { return false }
    var status = BatchV1.CronJob(object).status
    let wereStuck = before.progress(of: [subject])[subject]?.stuckRuns ?? []
    var isRunning = status.active.contains {
      let job = Subject(.jobs, namespace: subject.namespace, name: $0.name)
      return !wereStuck.contains(job)
        && WorkloadCounts(before.object(job), as: job)?.desired ?? 0 > 0
    }
    var scheduled: Int64 { status.lastScheduleTime?.seconds ?? 0 }
    var hasSucceeded: Bool { status.lastSuccessfulTime?.seconds ?? 0 >= scheduled }
    guard !hasSucceeded else { return false }
    do {
      for change in try await undoneChanges(source) {
        guard !hasSucceeded, scheduled <= change.end else { break }
        let last = try await source.lastChange(of: subject.key, notAfter: change.revision - 1)
        guard let earlier = last?.event.object.map({ BatchV1.CronJob($0).status }) else {
          return false
        }
        guard earlier.lastScheduleTime?.seconds ?? 0 < scheduled else { continue }
        (status, isRunning) = (earlier, !earlier.active.isEmpty)
      }
    } catch let error as LogToolError where error.kind != .unavailable {
      // The oldest status that can be read decides.
    }
    return !isRunning && !hasSucceeded
  }
}
