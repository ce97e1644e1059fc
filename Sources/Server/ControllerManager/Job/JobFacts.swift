import JSONDocument
import KubernetesClient
import KubernetesCore

/// What a Job asks for.
struct JobFacts: Sendable {
  let object: JSONValue

  private func number(_ key: String) -> Int? {
    object.at("spec", key)?.intValue.map { Int(count: $0) }
  }

  var parallelism: Int { number("parallelism") ?? 1 }
  /// Nil: any one success will do.
  var completions: Int? { number("completions") }
  var isIndexed: Bool { object.at("spec", "completionMode") == "Indexed" }
  var isSuspended: Bool { object.at("spec", "suspend")?.boolValue ?? false }
  var backoffLimit: Int { number("backoffLimit") ?? 6 }
  var backoffLimitPerIndex: Int? { isIndexed ? number("backoffLimitPerIndex") : nil }
  var maxFailedIndexes: Int? { number("maxFailedIndexes") }
  var podFailurePolicy: JSONValue? { object.at("spec", "podFailurePolicy") }
  var successPolicy: JSONValue? { object.at("spec", "successPolicy") }
  /// Whether a pod that is being deleted is replaced only when it has ended.
  var replacesOnlyEnded: Bool { object.at("spec", "podReplacementPolicy") == "Failed" }
  var startTime: Timestamp? {
    object.at("status", "startTime")?.stringValue.flatMap { Timestamp(parsing: $0) }
  }
  var deadline: Timestamp? {
    guard let seconds = object.at("spec", "activeDeadlineSeconds")?.intValue, !isSuspended
    else { return nil }
    return startTime?.adding(seconds: seconds)
  }

  /// Somebody else's controller works on it.
  var isForeign: Bool {
    let manager = object.at("spec", "managedBy")?.stringValue
    return manager != nil && manager != "kubernetes.io/job-controller"
  }

  /// When the Job ended; nil: it has not.
  var finishedAt: Timestamp? {
    for type in ["Complete", "Failed"] {
      if let condition = Conditions.find(type, in: object["status"]), condition["status"] == "True"
      {
        return condition["lastTransitionTime"]?.stringValue.flatMap { Timestamp(parsing: $0) }
          ?? Timestamp(microseconds: 0)
      }
    }
    return nil
  }
}

/// What a Job's controller asks of one of its pods.
struct JobPod: Sendable {
  static let indexKey = "batch.kubernetes.io/job-completion-index"
  static let failuresKey = "batch.kubernetes.io/job-index-failure-count"
  static let ignoredFailuresKey = "batch.kubernetes.io/job-index-ignored-failure-count"

  let pod: JSONValue
  let job: JobFacts

  var uid: String { pod.meta.uid }
  var isTracked: Bool {
    PodOwnerKind.job.finalizer.map { pod.meta.finalizers.contains($0) } ?? false
  }
  var isActive: Bool { CoreV1.Pod(pod).isActive }
  var isTerminating: Bool { pod.meta.isBeingDeleted && !CoreV1.Pod(pod).isTerminal }
  var hasSucceeded: Bool { CoreV1.Pod(pod).status.phase == "Succeeded" }
  var hasFailed: Bool {
    CoreV1.Pod(pod).status.phase == "Failed" || isTerminating && !job.replacesOnlyEnded
  }

  /// Nil for pods of Jobs without indexes, and for indexes that the Job does not have any more.
  var index: Int? {
    guard job.isIndexed, let index = pod.meta.annotation(Self.indexKey).flatMap({ Int($0) }),
      index >= 0, index < job.completions ?? 0
    else { return nil }
    return index
  }

  /// How often the index had failed before this pod.
  var earlierFailures: Int {
    pod.meta.annotation(Self.failuresKey).flatMap { Int(countIn: $0) } ?? 0
  }
  var earlierIgnoredFailures: Int {
    pod.meta.annotation(Self.ignoredFailuresKey).flatMap { Int(countIn: $0) } ?? 0
  }
  var allEarlierFailures: Int { earlierFailures + earlierIgnoredFailures }

  var verdict: PodFailureVerdict { PodFailureVerdict(pod, policy: job.podFailurePolicy) }

  /// When its last container ended, or the best that is known of it.
  var endedAt: Timestamp? {
    let times = (pod.at("status", "containerStatuses")?.arrayValue ?? [])
      .compactMap { $0.at("state", "terminated", "finishedAt")?.stringValue }
    if let time = times.max() { return Timestamp(parsing: time) }
    if let ready = Conditions.find("Ready", in: pod["status"]), ready["status"] == "False",
      let time = ready["lastTransitionTime"]?.stringValue
    {
      return Timestamp(parsing: time)
    }
    if let time = pod.meta.deletionTimestamp {
      // It was asked to end so long before it has to.
      let grace = pod.at("metadata", "deletionGracePeriodSeconds")?.intValue ?? 0
      return time.adding(seconds: -max(0, grace))
    }
    return pod.meta.creationTimestamp
  }

  var restarts: Int {
    ["initContainerStatuses", "containerStatuses"].flatMap {
      pod.at("status", $0)?.arrayValue ?? []
    }.reduce(0) { $0 + Int(count: $1["restartCount"]?.intValue ?? 0) }
  }
}
