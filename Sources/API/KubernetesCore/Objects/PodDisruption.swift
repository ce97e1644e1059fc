import JSONDocument

/// What a pod's status says when somebody other than its user or its containers ends it.
package enum PodDisruption {
  /// The condition `DisruptionTarget`.
  package static func condition(
    of pod: JSONValue, reason: String, message: String, now: String
  ) -> JSONValue {
    Conditions.ofPod(pod, "DisruptionTarget", "True", reason: reason, message: message, now: now)
  }
}
