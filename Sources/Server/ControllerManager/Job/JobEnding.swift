import JSONDocument
import KubernetesClient
import KubernetesCore

/// How a Job ends.
struct JobEnding: Equatable {
  var isFailure: Bool
  var reason: String
  var message: String

  static let completions = Self(
    isFailure: false, reason: "CompletionsReached",
    message: "Reached expected number of succeeded pods")

  private static func failure(_ reason: String, _ message: String) -> Self {
    Self(isFailure: true, reason: reason, message: message)
  }

  /// What was decided before holds.
  static func known(_ job: JSONValue) -> JobEnding? {
    for (type, isFailure) in [("SuccessCriteriaMet", false), ("FailureTarget", true)] {
      guard let condition = Conditions.find(type, in: job["status"]), condition["status"] == "True"
      else { continue }
      return Self(
        isFailure: isFailure, reason: condition["reason"]?.stringValue ?? "",
        message: condition["message"]?.stringValue ?? "")
    }
    return nil
  }

  /// Failures come before success, in upstream's order.
  static func find(_ planner: JobPlanner, failed: Int) -> JobEnding? {
    let facts = planner.facts
    for pod in planner.pods where pod.hasFailed {
      if let message = pod.verdict.message { return failure("PodFailurePolicy", message) }
    }
    if failed > facts.backoffLimit || hasRestartedTooOften(planner) {
      return failure("BackoffLimitExceeded", "Job has reached the specified backoff limit")
    }
    if let deadline = facts.deadline, deadline <= planner.now {
      return failure("DeadlineExceeded", "Job was active longer than specified deadline")
    }
    guard facts.isIndexed, let completions = facts.completions else { return nil }
    if let failed = planner.failedIndexes, failed.count > 0 {
      if let limit = facts.maxFailedIndexes, failed.count > limit {
        return failure(
          "MaxFailedIndexesExceeded",
          "Job has exceeded the specified maximal number of failed indexes")
      }
      if failed.count + planner.succeededIndexes.count >= completions {
        return failure("FailedIndexes", "Job has failed indexes")
      }
    }
    return SuccessPolicy.match(
      facts.successPolicy, succeeded: planner.succeededIndexes, completions: completions
    ).map { Self(isFailure: false, reason: "SuccessPolicy", message: $0) }
  }

  /// Containers that are started again in their pod count as failures, too.
  private static func hasRestartedTooOften(_ planner: JobPlanner) -> Bool {
    guard planner.job.at("spec", "template", "spec", "restartPolicy") == "OnFailure" else {
      return false
    }
    let restarts = planner.pods.filter { !CoreV1.Pod($0.pod).isTerminal }
      .reduce(0) { $0 + $1.restarts }
    return restarts > 0 && restarts >= planner.facts.backoffLimit
  }
}
