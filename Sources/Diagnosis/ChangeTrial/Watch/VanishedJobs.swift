import ClusterChecks
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// Finds failed Jobs in the log, because a TTL or a history limit can remove one between two looks.
struct VanishedJobs {
  /// One for each Job or owner within the change's reach.
  private(set) var failures: [Finding] = []
  private let before: ClusterState
  private var position: Revision
  /// The revision through which each written Job is the command's own concern.
  private let handled: [Key: Revision]

  /// - Parameter writes: Those of the change, oldest first.
  init(after start: Revision, in before: ClusterState, writes: [LoggedEvent]) {
    (self.before, position) = (before, start)
    let ends = writes.map {
      ($0.key, $0.isDeletion || $0.provenance.verb == "delete" ? .max : $0.revision)
    }
    handled = Dictionary(ends) { $1 }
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
    try await source.forEachPage(query) { page in
      for event in page.map(\.event) where event.revision > handled[event.key] ?? 0 {
        guard let job = Subject(event.key),
          event.isDeletion || state.object(job)?.meta.isBeingDeleted == true,
          let last = try await source.lastChange(of: event.key, notAfter: event.revision),
          let object = last.event.object ?? last.previous?.object
        else { continue }
        observe(object, as: job, in: state, reach: reach)
      }
      return true
    }
    position = revision
  }

  /// Takes in the last version of a deleted Job.
  mutating func observe(
    _ object: JSONValue, as job: Subject, in state: ClusterState, reach: Set<Subject>
  ) {
    let former = before.object(job).flatMap { $0.meta.uid == object.meta.uid ? $0 : nil }
    guard let failure = Self.failure(of: object, as: job), Self.failure(of: former, as: job) == nil
    else { return }
    let owner = object.meta.controller.flatMap { owner in
      reach.first { $0.name == owner.name && state.object($0)?.meta.uid == owner.uid }
    }
    guard let subject = owner ?? (reach.contains(job) ? job : nil), !wasFailing(subject),
      !failures.contains(where: { $0.subject == subject })
    else { return }
    failures.append(Finding(.harm, .jobFailed, subject, "has failed: \(failure)"))
  }

  private static func failure(of object: JSONValue?, as job: Subject) -> String? {
    var object = object
    object?.meta.deletionTimestamp = nil
    return WorkloadCounts(object, as: job)?.failure
  }

  /// Whether a CronJob's last run before the change had ended without success.
  private func wasFailing(_ subject: Subject) -> Bool {
    guard subject.isOne(of: .cronJobs), let object = before.object(subject) else { return false }
    let status = BatchV1.CronJob(object).status
    return status.active.isEmpty
      && status.lastSuccessfulTime?.seconds ?? 0 < status.lastScheduleTime?.seconds ?? 0
  }
}
