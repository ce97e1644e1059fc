import JSONDocument
import KubernetesClient
import KubernetesCore

extension ControllerContext {
  /// Deletes a pod that did nothing wrong, and says so in its status first.
  func remove(_ pod: JSONValue, reason: String, message: String, now: Timestamp) async throws {
    let condition = PodDisruption.condition(
      of: pod, reason: reason, message: message, now: now.rfc3339())
    _ = try await ignoringNotFound {
      try await client.patch(
        .pods, namespace: pod.meta.namespace, name: pod.meta.name,
        patch: [
          "metadata": ["uid": .string(pod.meta.uid)], "status": ["conditions": [condition]],
        ], type: .strategicMerge, subresource: "status")
    }
    _ = try await ignoringNotFound {
      try await client.delete(
        .pods, namespace: pod.meta.namespace, name: pod.meta.name,
        options: DeleteOptions(preconditionUID: pod.meta.uid))
    }
  }
}
