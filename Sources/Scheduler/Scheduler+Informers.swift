import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

extension Scheduler {
  /// Tells the state of every change that a decision may hang on, and has waiting pods looked at then.
  func follow(
    _ informers: SharedInformers, _ state: NIOLockedValueBox<SchedulerState>,
    _ wake: WorkQueue<Bool>
  ) {
    func follow(
      _ resource: GroupVersionResource,
      _ change: @escaping @Sendable (inout SchedulerState, InformerDelta) -> Void
    ) {
      informers.informer(resource).addHandler { delta in
        state.withLockedValue { change(&$0, delta) }
        wake.add(true, cause: 0)
      }
    }
    follow(.pods) { $0.podChanged($1.old, $1.new, revision: $1.revision, now: Self.now) }
    follow(.nodes) { $0.nodeChanged($1.key.name, $1.new) }
    follow(.namespaces) { $0.namespaceChanged($1.key.name, $1.new) }
    follow(.services) { $0.serviceChanged($1.key, $1.new) }
    follow(.podDisruptionBudgets) { $0.budgetChanged($1.key, $1.new) }
    follow(.persistentVolumeClaims) { $0.claimChanged($1.key, $1.new) }
    follow(.persistentVolumes) { $0.volumeChanged($1.key.name, $1.new) }
    follow(.storageClasses) { $0.classChanged($1.key.name, $1.new) }
    follow(.csiNodes) { $0.volumeLimitsChanged($1.key.name, $1.new) }
    follow(.resourceClaims) { $0.deviceClaimChanged($1.key, $1.new) }
    follow(.deviceClasses) { $0.deviceClassChanged($1.key.name, $1.new) }
    follow(.resourceSlices) { $0.deviceSliceChanged($1.key.name, $1.new) }
  }
}

extension GroupVersionResource {
  fileprivate static let csiNodes = Self(group: "storage.k8s.io", resource: "csinodes")
}
