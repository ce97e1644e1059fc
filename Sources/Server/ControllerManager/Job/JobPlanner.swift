import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides which pods of a Job are made, deleted and let go, and what its status says. Pure.
///
/// Each pod keeps a finalizer until its end is in the status, so that none is counted twice or not
/// at all: the uids of pods that have ended are written to `uncountedTerminatedPods`, then their
/// finalizers go, then the counters take them over.
struct JobPlanner {
  struct NewPod: Equatable {
    var index: Int?
    var failures: Int?
    var ignoredFailures = 0
  }

  struct Plan: Equatable {
    var create: [NewPod] = []
    /// To be deleted; what becomes of them counts.
    var end: [JSONValue] = []
    /// To be deleted as if they had never been.
    var discard: [JSONValue] = []
    /// Nil: it says so already.
    var status: JSONValue?
    /// Their finalizers go once the status is written.
    var release: [JSONValue] = []
    var events: [RecordedEnd] = []
    /// When to look again though nothing happens.
    var waitMilliseconds: Int64?
    /// With the pods that the new status takes account of.
    var backoff = JobBackoff()
  }

  struct RecordedEnd: Equatable {
    var isWarning = false
    var reason: String
    var message: String
  }

  /// At most so many pods are counted in one go, so that the status stays small.
  static let maximumUncounted = 500
  static let burst = 500

  let job: JSONValue
  let facts: JobFacts
  let pods: [JobPod]
  /// Whether `pods` shows all that was made and deleted.
  let isSettled: Bool
  let now: Timestamp
  let tracked: [JobPod]
  let active: [JobPod]
  /// With the pods that have ended just now.
  let succeededIndexes: CompletionIndexes
  /// Nil: single indexes do not fail.
  let failedIndexes: CompletionIndexes?
  /// Failed pods that know how often their index has failed, until another pod knows it.
  let successorless: [Int: JobPod]

  private let backoff: JobBackoff?

  /// - Parameter backoff: what was known when the job's status was written; nil: the pods that are there
  ///   tell.
  init(
    job: JSONValue, pods: [JSONValue], isSettled: Bool, backoff: JobBackoff? = nil,
    now: Timestamp
  ) {
    let facts = JobFacts(object: job)
    let mine = pods.map { JobPod(pod: $0, job: facts) }
    self.job = job
    self.facts = facts
    self.pods = mine
    self.isSettled = isSettled
    self.backoff = backoff
    self.now = now
    let tracked = mine.filter(\.isTracked)
    self.tracked = tracked
    active = mine.filter(\.isActive)
    func indexes(_ key: String) -> CompletionIndexes {
      CompletionIndexes(
        parsing: job.at("status", key)?.stringValue ?? "", completions: facts.completions ?? 0)
    }
    var succeeded = indexes("completedIndexes")
    for pod in tracked where pod.hasSucceeded {
      if let index = pod.index { succeeded.insert(index) }
    }
    succeededIndexes = succeeded
    guard let limit = facts.backoffLimitPerIndex else {
      failedIndexes = nil
      successorless = [:]
      return
    }
    var failed = indexes("failedIndexes")
    // Pods that are ended with their Job have not failed.
    let isEnding = JobEnding.known(job) != nil
    for pod in tracked where pod.hasFailed && !(isEnding && pod.pod.meta.isBeingDeleted) {
      let action = pod.verdict.action
      guard let index = pod.index,
        action == .failIndex || action != .ignore && pod.earlierFailures >= limit
      else { continue }
      failed.insert(index)
    }
    failedIndexes = failed
    let running = Set(active.compactMap(\.index))
    var last: [Int: JobPod] = [:]
    for pod in tracked where pod.hasFailed {
      guard let index = pod.index, !running.contains(index), !succeeded.contains(index),
        !failed.contains(index)
      else { continue }
      if let known = last[index], known.allEarlierFailures > pod.allEarlierFailures { continue }
      last[index] = pod
    }
    successorless = last
  }

  /// - Parameter isCarriedOut: pods are made and deleted before the status is written, and count in it.
  func plan(isCarriedOut: Bool = true) -> Plan {
    var plan = Plan(backoff: newBackoff())
    var tally = JobTally(job: job, tracked: Set(tracked.map(\.uid)))
    let counts = tally.with(tracked, isIndexed: facts.isIndexed, succeededIndexes)
    var ending = JobEnding.known(job) ?? JobEnding.find(self, failed: counts.failed)
    var leaving: [JobPod]
    if job.meta.isBeingDeleted {
      leaving = tracked
    } else if ending != nil {
      if isSettled { plan.end = active.map(\.pod) }
      leaving = tracked.filter { !$0.isActive }
    } else {
      if isSettled { manage(succeeded: counts.succeeded, &plan) }
      let waiting = Set(successorless.values.map(\.uid))
      leaving = tracked.filter {
        ($0.hasSucceeded || $0.hasFailed) && !waiting.contains($0.uid)
      }
      if isSettled, plan.create.isEmpty, active.isEmpty, isComplete(counts.succeeded) {
        ending = .completions
      }
    }
    leaving = Array(leaving.prefix(max(0, Self.maximumUncounted - tally.uncountedCount)))
    for pod in leaving {
      if pod.hasSucceeded {
        if !facts.isIndexed { tally.succeeded(pod.uid) }
      } else if pod.hasFailed || ending?.isFailure == true, pod.verdict.action != .ignore,
        !facts.isIndexed || pod.index != nil,
        // A Job that has succeeded needs its last pods no more: they are ended and have not failed.
        !(ending?.isFailure == false && pod.pod.meta.isBeingDeleted)
      {
        tally.failed(pod.uid)
      }
    }
    plan.release = leaving.map(\.pod)
    var status = tally.status
    setIndexes(&status)
    let isOver = tracked.isEmpty && tally.uncountedCount == 0
    if isSettled || isOver || status["ready"] == nil {
      setCounts(&status, isCarriedOut ? plan : Plan())
    }
    setStartTime(&status, isEnding: ending != nil)
    setConditions(&status, ending, isOver: isOver, &plan)
    if status != job["status"] { plan.status = status }
    if let deadline = facts.deadline, ending == nil {
      let rest = max(0, deadline.milliseconds(since: now))
      plan.waitMilliseconds = min(plan.waitMilliseconds ?? rest, rest)
    }
    return plan
  }

  private func newBackoff() -> JobBackoff {
    let counted = Set(
      ["succeeded", "failed"].flatMap {
        job.at("status", "uncountedTerminatedPods")?.texts($0) ?? []
      })
    let new = backoff == nil ? pods : tracked.filter { !counted.contains($0.uid) }
    var backoff = backoff ?? JobBackoff()
    backoff.add(
      succeeded: new.filter(\.hasSucceeded).compactMap(\.endedAt),
      failed: new.filter(\.hasFailed).compactMap(\.endedAt))
    return backoff
  }

  private func isComplete(_ succeeded: Int) -> Bool {
    facts.completions.map { succeeded >= $0 } ?? (succeeded > 0)
  }

  // MARK: Status

  private func setIndexes(_ status: inout JSONValue) {
    guard facts.isIndexed else { return }
    let text = succeededIndexes.description
    status["completedIndexes"] = text.isEmpty ? nil : .string(text)
    status["succeeded"] = succeededIndexes.count == 0 ? nil : JSONValue(succeededIndexes.count)
    status["failedIndexes"] = failedIndexes.map { .string($0.description) }
  }

  /// Counts the pods, once all that was made and deleted is seen: with fewer the numbers would only go
  /// back and forth.
  private func setCounts(_ status: inout JSONValue, _ plan: Plan) {
    let going = Set((plan.end + plan.discard).map(\.meta.uid))
    let staying = active.filter { !going.contains($0.uid) }
    let count = staying.count + plan.create.count
    status["active"] = count == 0 ? nil : JSONValue(count)
    status["ready"] = JSONValue(staying.count { CoreV1.Pod($0.pod).isReady })
    status["terminating"] = JSONValue(pods.count(where: \.isTerminating) + going.count)
  }

  /// The deadline counts from the last time that the Job was let run. Once set, the time may only
  /// be taken away, and only while the Job is suspended; a Job that has ended needs one.
  private func setStartTime(_ status: inout JSONValue, isEnding: Bool) {
    if facts.isSuspended, !isEnding {
      status["startTime"] = nil
    } else if status["startTime"] == nil {
      status["startTime"] = time
    }
  }

  private var time: JSONValue { .string(now.rfc3339()) }

  private func setConditions(
    _ status: inout JSONValue, _ ending: JobEnding?, isOver: Bool, _ plan: inout Plan
  ) {
    var conditions = status["conditions"]?.arrayValue ?? []
    func set(_ type: String, _ holds: Bool, _ reason: String, _ message: String) {
      Conditions.set(
        [
          "type": .string(type), "status": holds ? "True" : "False", "lastProbeTime": time,
          "reason": .string(reason), "message": .string(message),
        ], in: &conditions, now: now.rfc3339())
    }
    if let ending {
      // First that it will end so, and when nothing of it is left, that it has.
      set(
        ending.isFailure ? "FailureTarget" : "SuccessCriteriaMet", true, ending.reason,
        ending.message)
      if isOver, active.isEmpty, !pods.contains(where: \.isTerminating) {
        set(ending.isFailure ? "Failed" : "Complete", true, ending.reason, ending.message)
        if !ending.isFailure { status["completionTime"] = time }
        plan.events.append(
          ending.isFailure
            ? RecordedEnd(isWarning: true, reason: ending.reason, message: ending.message)
            : RecordedEnd(reason: "Completed", message: "Job completed"))
      }
    } else if isSettled, !job.meta.isBeingDeleted {
      let wasSuspended = Conditions.isTrue("Suspended", in: status)
      if facts.isSuspended, !wasSuspended {
        set("Suspended", true, "JobSuspended", "Job suspended")
        plan.events.append(RecordedEnd(reason: "Suspended", message: "Job suspended"))
      } else if !facts.isSuspended, wasSuspended {
        set("Suspended", false, "JobResumed", "Job resumed")
        plan.events.append(RecordedEnd(reason: "Resumed", message: "Job resumed"))
      }
    }
    status["conditions"] = conditions.isEmpty ? nil : .array(conditions)
  }
}
