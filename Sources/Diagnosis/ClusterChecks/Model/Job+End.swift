import KubernetesCore

extension BatchV1.Job {
  /// The condition of a Job that has failed, or only waits for its pods to end before it does.
  var failure: BatchV1.JobCondition? {
    status.conditions.first {
      $0.status == "True" && ["Failed", "FailureTarget"].contains($0.type)
    }
  }

  var isComplete: Bool {
    status.conditions.contains { $0.status == "True" && $0.type == "Complete" }
  }

  /// Whether its controller creates no further pod.
  var hasEnded: Bool { isComplete || failure != nil }
}
