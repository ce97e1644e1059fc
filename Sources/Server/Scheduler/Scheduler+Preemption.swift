import JSONDocument
import KubernetesClient
import KubernetesCore

extension Scheduler {
  /// Deletes the pods that give way.
  func evict(_ preemption: Preemption, for pod: SchedulingPod) async {
    do {
      for victim in preemption.victims where !victim.isBeingDeleted {
        try await evict(victim, for: pod, node: preemption.node)
      }
    } catch {
      // The next try in vain finds what is left to do.
      logger.debug("preemption for \(pod.key) failed: \(error)")
    }
  }

  private func evict(_ victim: SchedulingPod, for pod: SchedulingPod, node: String) async throws {
    let condition = PodDisruption.condition(
      of: victim.object, reason: "PreemptionByScheduler",
      message: "\(SchedulerState.name): preempting to accommodate a higher priority pod",
      now: Timestamp.now.rfc3339())
    do {
      _ = try await client.patch(
        .pods, namespace: victim.key.namespace, name: victim.key.name,
        patch: [
          "metadata": ["uid": .string(victim.uid)], "status": ["conditions": [condition]],
        ], type: .strategicMerge, subresource: "status")
      try await client.delete(
        .pods, namespace: victim.key.namespace, name: victim.key.name,
        options: DeleteOptions(preconditionUID: victim.uid))
    } catch let status as APIStatus where status.code == 404 {
      return
    }
    recorder.record(
      about: ObjectReference(apiVersion: "v1", kind: "Pod", object: victim.object),
      reason: "Preempted", message: "Preempted by pod \(pod.uid) on node \(node)",
      action: "Preempting",
      related: ObjectReference(apiVersion: "v1", kind: "Pod", object: pod.object))
  }
}
