import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Keeps the `WorkloadCauses` of every workload of one kind, from informer events.
struct CauseTracker: Sendable {
  private let causes: NIOLockedValueBox<[ObjectKey: WorkloadCauses]> = NIOLockedValueBox([:])

  /// Tracks the spec changes of `owners`. The caller reports the events of their dependents
  /// through `update`.
  init(owners: Informer) {
    owners.addHandler { [causes] delta in
      causes.withLockedValue { causes in
        guard let new = delta.new?.meta else {
          causes[delta.key] = nil
          return
        }
        let old = delta.old?.meta
        guard old?.generation != new.generation || old?.uid != new.uid else { return }
        causes[delta.key, default: WorkloadCauses()].specChanged(at: delta.revision)
      }
    }
  }

  /// Changes the causes of a workload; does nothing if it does not exist.
  func update(_ owner: ObjectKey, _ change: (inout WorkloadCauses) -> Void) {
    causes.withLockedValue { causes in
      if let index = causes.index(forKey: owner) { change(&causes.values[index]) }
    }
  }

  /// Records a pod's event for its previous and its present owner.
  func record(
    _ delta: InformerDelta, from old: ObjectKey?, to new: ObjectKey?, _ kind: PodOwnerKind,
    _ changes: inout PodChanges
  ) {
    let (pod, revision) = (delta.object, delta.revision)
    if delta.old != nil, delta.new != nil, old != new {
      changes.forget(pod.meta.uid)
      // A released pod needs a replacement, and an adopted one may be a surplus.
      for owner in [old, new].compactMap({ $0 }) {
        update(owner) { $0.slotChanged(kind.slot(of: pod), at: revision) }
      }
      return
    }
    guard let owner = new ?? old else { return }
    switch changes.effect(of: delta) {
    case .none: break
    case .progress: update(owner) { $0.progressed(at: revision) }
    case .loss: update(owner) { $0.slotChanged(kind.slot(of: pod), at: revision) }
    }
  }

  /// Returns causes that cover every change that the running reconcile has read, and no spec
  /// change after this version of `owner`.
  func causes(of owner: JSONValue) async -> WorkloadCauses {
    await Reconciliation.current?.waitForHandlers()
    let known = causes.withLockedValue { $0[owner.key] } ?? WorkloadCauses()
    return known.forOwner(at: WriteCause(versionOf: owner).revision)
  }

  /// Returns the cause of a status write: a new generation, else the last change of a dependent.
  func cause(ofStatus status: JSONValue, of owner: JSONValue) async -> WriteCause {
    let causes = await causes(of: owner)
    let old = owner["status"] ?? [:]
    return status["observedGeneration"] == old["observedGeneration"] ? causes.progress : causes.spec
  }
}
