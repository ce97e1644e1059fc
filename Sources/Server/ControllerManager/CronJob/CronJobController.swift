import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Makes the Jobs of CronJobs when they are due.
struct CronJobController: Sendable {
  private let context: ControllerContext
  private let cronJobs: Informer
  private let jobs: Informer
  private let queue = WorkQueue<ObjectKey>()
  private let written = NIOLockedValueBox(WrittenVersions())
  private let edits: NIOLockedValueBox<ScheduleEdits> = NIOLockedValueBox(ScheduleEdits())

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = CronJobController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    cronJobs = context.informers.informer(.cronJobs)
    jobs = context.informers.informer(.jobs)
    jobs.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
    let queue = queue
    cronJobs.addHandler { [edits] delta in
      edits.withLockedValue { edits in
        guard let new = delta.new else { return edits.forget(delta.key) }
        edits.observe(BatchV1.CronJob(new), now: .now)
      }
      queue.add(delta.key, for: delta)
    }
    jobs.addHandler { delta in
      guard let owner = delta.object.meta.controller, owner.kind == "CronJob" else { return }
      let key = ObjectKey(namespace: delta.key.namespace, name: owner.name)
      if delta.new.map({ JobFacts(object: $0).finishedAt != nil }) ?? true {
        queue.add(key, cause: delta.revision)
      } else {
        queue.wake(key, by: delta.revision)
      }
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let cronJob = cronJobs[key] else {
      written.withLockedValue { $0.forget(key) }
      edits.withLockedValue { $0.forget(key) }
      return nil
    }
    // Its list of active Jobs would have some that were replaced.
    if written.withLockedValue({ $0.isOutdated(cronJob) }) { return nil }
    let uid = cronJob.meta.uid
    var known = jobs.list(index: SharedIndex.owner, value: uid)
      .filter { $0.isControlled(by: cronJob) }
    known += try await unseen(cronJob, known: Set(known.map(\.meta.uid)))
    let editedAt = edits.withLockedValue { $0.observe(BatchV1.CronJob(cronJob), now: .now) }
    let planner = CronJobPlanner(
      cronJob: cronJob, jobs: known, now: .now,
      editedAt: context.options.imitatesUpstream ? nil : editedAt)
    let zone =
      cronJob.at("spec", "timeZone")?.stringValue
      .map { ZoneClock(named: $0) } ?? ZoneClock.utc
    let plan = planner.plan(
      CronTimetable(parsing: cronJob.at("spec", "schedule")?.stringValue ?? ""), zone)
    let reference = ObjectReference(apiVersion: "batch/v1", kind: "CronJob", object: cronJob)
    for event in plan.events {
      context.recorder.record(
        about: reference, event.isWarning ? .warning : .normal, reason: event.reason,
        message: event.message)
    }
    let cause = plan.due.map {
      WriteCause(
        reason: "schedule \"\(BatchV1.CronJob(cronJob).spec.schedule)\" was due at \($0.rfc3339())")
    }
    try await WriteContext.with(cause) { try await carryOut(plan, planner, zone, reference) }
    // Last, so that a Job that cannot be deleted does not stop the schedule.
    for job in plan.forget { try await delete(job, reference) }
    return plan.requeueMilliseconds.map { .after(milliseconds: $0) }
  }

  /// Starts the Job that is due, if any, and writes the status.
  private func carryOut(
    _ plan: CronJobPlanner.Plan, _ planner: CronJobPlanner, _ zone: ZoneClock?,
    _ reference: ObjectReference
  ) async throws {
    let (cronJob, uid) = (planner.cronJob, planner.cronJob.meta.uid)
    for job in plan.replace { try await delete(job, reference) }
    var status = plan.status
    if let due = plan.due, let zone {
      let job = try await create(planner.job(due: due, zone), reference)
      if let job, job.meta.controller?.uid == uid {
        let made = ObjectReference(apiVersion: "batch/v1", kind: "Job", object: job).object
        let listed = status["active"]?.arrayValue ?? []
        if !listed.contains(where: { $0["uid"] == made["uid"] }) {
          status["active"] = .array(listed + [made])
        }
      }
      status["lastScheduleTime"] = .string(due.rfc3339())
    }
    let updated = try await ignoringNotFound {
      try await context.updateStatus(.cronJobs, of: cronJob, to: status)
    }
    if let updated { written.withLockedValue { $0.wrote(updated) } }
  }

  /// Active Jobs that the informer does not show yet.
  private func unseen(_ cronJob: JSONValue, known: Set<String>) async throws -> [JSONValue] {
    var found: [JSONValue] = []
    for reference in cronJob.at("status", "active")?.arrayValue ?? [] {
      guard let name = reference["name"]?.stringValue, let uid = reference["uid"]?.stringValue,
        !known.contains(uid)
      else { continue }
      let job = try await ignoringNotFound {
        try await context.client.get(.jobs, namespace: cronJob.meta.namespace, name: name)
      }
      if let job, job.meta.uid == uid { found.append(job) }
    }
    return found
  }

  private func create(_ job: JSONValue, _ reference: ObjectReference) async throws -> JSONValue? {
    let (namespace, name) = (job.meta.namespace, job.meta.name)
    do {
      let made = try await context.client.create(.jobs, namespace: namespace, object: job)
      context.recorder.record(
        about: reference, reason: "SuccessfulCreate", message: "Created job \(name)")
      return made
    } catch let status as APIStatus where status.reason == "AlreadyExists" {
      // Made before, only the status could not be written then.
      return try await ignoringNotFound {
        try await context.client.get(.jobs, namespace: namespace, name: name)
      }
    } catch let status as APIStatus where status.saysNamespaceIsTerminating {
      throw status
    } catch {
      context.recorder.record(
        about: reference, .warning, reason: "FailedCreate",
        message: "Error creating job: \(error.apiMessage)")
      throw error
    }
  }

  private func delete(_ job: JSONValue, _ reference: ObjectReference) async throws {
    _ = try await ignoringNotFound {
      try await context.client.delete(
        .jobs, namespace: job.meta.namespace, name: job.meta.name,
        options: DeleteOptions(propagationPolicy: "Background", preconditionUID: job.meta.uid))
    }
    context.recorder.record(
      about: reference, reason: "SuccessfulDelete", message: "Deleted job \(job.meta.name)")
  }
}
