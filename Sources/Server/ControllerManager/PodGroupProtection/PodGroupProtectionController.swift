import JSONDocument
import KubernetesClient
import KubernetesCore

/// Removes the finalizer of a deleted PodGroup once all of its pods have finished or are gone.
enum PodGroupProtectionController {
  private typealias PodGroup = SchedulingV1alpha2.PodGroup

  private static let index: String = "activePodGroup"

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let queue = WorkQueue<ObjectKey>()
    let groups = context.informers.informer(.podGroups)
    let pods = context.informers.informer(.pods)
    pods.addIndex(index) { activeGroup(of: $0).map { [$0.description] } ?? [] }
    groups.addHandler { delta in
      if delta.new?.meta.isBeingDeleted == true { queue.add(delta.key, cause: delta.revision) }
    }
    pods.addHandler { delta in
      guard let key = delta.old.flatMap(activeGroup), key != delta.new.flatMap(activeGroup),
        groups[key]?.meta.isBeingDeleted == true
      else { return }
      queue.add(key, cause: delta.revision)
    }
    return {
      await context.run(queue, workers: 1) { key in
        guard var group = groups[key].map({ PodGroup($0) }), group.metadata.isBeingDeleted,
          group.metadata.finalizers.contains(PodGroup.protectionFinalizer),
          pods.list(index: index, value: key.description).isEmpty
        else { return nil }
        group.metadata.finalizers.removeAll { $0 == PodGroup.protectionFinalizer }
        _ = try await context.client.update(
          .podGroups, namespace: key.namespace, name: key.name, object: group.json)
        return nil
      }
    }
  }

  /// Returns the group that a pod keeps from being removed.
  private static func activeGroup(of object: JSONValue) -> ObjectKey? {
    let pod = CoreV1.Pod(object)
    let name = pod.spec.schedulingGroup.podGroupName
    guard !name.isEmpty, !pod.isTerminal else { return nil }
    return ObjectKey(namespace: pod.metadata.namespace, name: name)
  }
}
