import JSONDocument
import KubernetesClient
import KubernetesCore

extension WorkQueue {
  /// Queues a key for an event that is the cause only if it changed the object's desired state.
  func add(_ key: Key, for delta: InformerDelta) {
    if delta.changesDesiredState {
      add(key, cause: delta.revision)
    } else {
      wake(key, by: delta.revision)
    }
  }
}

extension InformerDelta {
  /// Whether the object was created or deleted, or its spec, labels, annotations or owners changed.
  var changesDesiredState: Bool {
    guard let old, let new else { return true }
    let (before, after) = (old.meta, new.meta)
    return before.isBeingDeleted != after.isBeingDeleted || before.generation != after.generation
      || before.generation == 0 && old["spec"] != new["spec"]
      || ["labels", "annotations", "ownerReferences"].contains { before.json[$0] != after.json[$0] }
  }
}
