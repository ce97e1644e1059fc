import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides when a CronJob makes its next Job, and which old ones go. Pure.
struct CronJobPlanner {
  struct Plan: Equatable {
    /// The time whose Job is made now.
    var due: Timestamp?
    /// Active Jobs that make room for it.
    var replace: [JSONValue] = []
    /// Finished Jobs beyond the limits of history.
    var forget: [JSONValue] = []
    /// Without the Job that is made.
    var status: JSONValue = [:]
    var events: [JobPlanner.RecordedEnd] = []
    var waitMilliseconds: Int64?

    /// The delay until the next reconcile. Timers are monotonic, so one that was set under a wrong
    /// clock would be late; five minutes bound that. A plan with Events would only repeat them.
    var requeueMilliseconds: Int64? {
      waitMilliseconds.map { events.isEmpty ? min($0, 300_000) : $0 }
    }
  }

  static let scheduledTime = "batch.kubernetes.io/cronjob-scheduled-timestamp"

  let cronJob: JSONValue
  /// All Jobs that it controls.
  let jobs: [JSONValue]
  let now: Timestamp
  /// When the schedule was last edited, if known; earlier times are not made up for.
  var editedAt: Timestamp?

  private func time(_ path: String...) -> Timestamp? {
    cronJob.at(path: path)?.stringValue.flatMap { Timestamp(parsing: $0) }
  }

  func plan(_ timetable: CronTimetable?, _ zone: ZoneClock?) -> Plan {
    var plan = Plan(status: cronJob["status"] ?? [:])
    forgetFinished(&plan)
    settleActive(&plan)
    guard !cronJob.meta.isBeingDeleted, cronJob.at("spec", "suspend") != true else { return plan }
    guard let timetable, let zone else {
      plan.events.append(
        .init(
          isWarning: true, reason: timetable == nil ? "UnparseableSchedule" : "UnknownTimeZone",
          message: timetable == nil
            ? "unparseable schedule: \(cronJob.at("spec", "schedule")?.stringValue ?? "")"
            : "invalid timeZone: \(cronJob.at("spec", "timeZone")?.stringValue ?? "")"))
      return plan
    }
    guard let next = timetable.next(after: now, offset: zone.offset) else {
      // As of a day that no month has.
      plan.events.append(
        .init(
          isWarning: true, reason: "InvalidSchedule",
          message: "invalid schedule: \(cronJob.at("spec", "schedule")?.stringValue ?? "") : "
            + "time difference between two schedules is less than 1 second"))
      return plan
    }
    let view = BatchV1.CronJob(cronJob)
    let last = view.status.lastScheduleTime ?? view.metadata.creationTimestamp ?? now
    let earliest = max(last, editedAt ?? last)
    // An `@every` schedule counts from the last run, not from this reconcile.
    let pending = timetable.next(after: earliest, offset: zone.offset).flatMap { $0 > now ? $0 : nil }
    plan.waitMilliseconds = Deadline(min(next, pending ?? next)).remainingMilliseconds(at: now) ?? 1
    if missed(since: earliest, timetable, zone) > Self.maximumMissed {
      plan.events.append(
        .init(
          isWarning: true, reason: "TooManyMissedTimes",
          message: "too many missed start times. Set or decrease .spec.startingDeadlineSeconds or "
            + "check clock skew"))
    }
    guard var due = timetable.last(after: earliest, until: now, offset: zone.offset) else {
      return plan
    }
    if view.spec.schedule.contains("@every") {
      // Its times are whole periods after the last run, however many were missed.
      let period = max(1, next.seconds - now.seconds)
      due = Timestamp(
        microseconds: (now.seconds - (now.seconds - earliest.seconds) % period) * 1_000_000)
    }
    if let seconds = cronJob.at("spec", "startingDeadlineSeconds")?.intValue,
      due.adding(seconds: seconds) < now
    {
      plan.events.append(
        .init(
          isWarning: true, reason: "MissSchedule",
          message: "Missed scheduled time to start a job: \(due.rfc3339())"))
      return plan
    }
    let active = plan.status["active"]?.arrayValue ?? []
    switch cronJob.at("spec", "concurrencyPolicy") {
    case "Forbid" where !active.isEmpty:
      plan.events.append(
        .init(
          reason: "JobAlreadyActive",
          message: "Not starting job because prior execution is running and concurrency policy is "
            + "Forbid"))
      return plan
    case "Replace":
      let uids = Set(active.compactMap { $0["uid"]?.stringValue })
      plan.replace = jobs.filter { uids.contains($0.meta.uid) }
      plan.status["active"] = nil
    default: break
    }
    plan.due = due
    return plan
  }

  /// Upstream's bound, above which somebody is told.
  private static let maximumMissed: Int64 = 100

  /// How many times have passed, as far as two of them tell of all; those before the deadline do not
  /// count.
  private func missed(since earliest: Timestamp, _ timetable: CronTimetable, _ zone: ZoneClock)
    -> Int64
  {
    var start = earliest
    if let seconds = cronJob.at("spec", "startingDeadlineSeconds")?.intValue {
      start = max(start, now.adding(seconds: -max(0, seconds)))
    }
    guard let first = timetable.next(after: start, offset: zone.offset), first <= now,
      let second = timetable.next(after: first, offset: zone.offset)
    else { return 0 }
    return now.milliseconds(since: first) / max(1, second.milliseconds(since: first)) + 1
  }

  private func isActive(_ job: JSONValue) -> Bool { JobFacts(object: job).finishedAt == nil }

  /// Takes Jobs out of the list of active ones that have ended or are gone.
  private func settleActive(_ plan: inout Plan) {
    let byUID = Dictionary(jobs.map { ($0.meta.uid, $0) }, uniquingKeysWith: { first, _ in first })
    var last = time("status", "lastSuccessfulTime")
    let forgotten = Set(plan.forget.map(\.meta.uid))
    let listed = (plan.status["active"]?.arrayValue ?? []).filter {
      !forgotten.contains($0["uid"]?.stringValue ?? "")
    }
    let kept = listed.filter { reference in
      guard let job = byUID[reference["uid"]?.stringValue ?? ""] else {
        plan.events.append(
          .init(
            reason: "MissingJob",
            message: "Active job went missing: \(reference["name"]?.stringValue ?? "")"))
        return false
      }
      guard !isActive(job) else { return true }
      let isComplete = Conditions.isTrue("Complete", in: job["status"])
      plan.events.append(
        .init(
          reason: "SawCompletedJob",
          message: "Saw completed job: \(job.meta.name), condition: "
            + (isComplete ? "Complete" : "Failed")))
      return false
    }
    for job in jobs where Conditions.isTrue("Complete", in: job["status"]) {
      let end = job.at("status", "completionTime")?.stringValue.flatMap { Timestamp(parsing: $0) }
      if let end, last.map({ $0 < end }) ?? true { last = end }
    }
    plan.status["active"] = kept.isEmpty ? nil : .array(kept)
    plan.status["lastSuccessfulTime"] = last.map { .string($0.rfc3339()) }
  }

  private func forgetFinished(_ plan: inout Plan) {
    for (type, key, limit) in [
      ("Complete", "successfulJobsHistoryLimit", Int64(3)), ("Failed", "failedJobsHistoryLimit", 1),
    ] {
      let finished = jobs.filter { Conditions.isTrue(type, in: $0["status"]) }
        .sorted {
          // A Job without a start time counts as the newest.
          (BatchV1.Job($0).status.startTime ?? now, $0.meta.name)
            < (BatchV1.Job($1).status.startTime ?? now, $1.meta.name)
        }
      let kept = Int(clamping: cronJob.at("spec", key)?.intValue ?? limit)
      plan.forget += finished.prefix(max(0, finished.count - kept))
        .filter { !$0.meta.isBeingDeleted }
    }
  }

  /// The Job of one time; its name is the same however often it is tried.
  func job(due: Timestamp, _ zone: ZoneClock) -> JSONValue {
    let template = cronJob.at("spec", "jobTemplate") ?? [:]
    let ahead = zone.offset(at: due.seconds)
    var text = due.adding(seconds: ahead).rfc3339()
    if ahead != 0 {
      let minutes = abs(ahead) / 60
      func two(_ number: Int64) -> String { number < 10 ? "0\(number)" : "\(number)" }
      text.removeLast()
      text += "\(ahead < 0 ? "-" : "+")\(two(minutes / 60)):\(two(minutes % 60))"
    }
    var annotations = template.meta.annotations.dictionary
    annotations[Self.scheduledTime] = text
    var metadata: JSONValue = [
      "name": .string("\(cronJob.meta.name)-\(due.seconds / 60)"),
      "namespace": .string(cronJob.meta.namespace),
      "annotations": JSONValue(strings: annotations),
      "ownerReferences": [
        OwnerReference(controlledBy: cronJob, apiVersion: "batch/v1", kind: "CronJob").json
      ],
    ]
    metadata["labels"] = template.at("metadata", "labels")
    return [
      "apiVersion": "batch/v1", "kind": "Job", "metadata": metadata,
      "spec": template["spec"] ?? [:],
    ]
  }
}
