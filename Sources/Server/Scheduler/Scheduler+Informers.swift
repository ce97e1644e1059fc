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
        let hasWork = state.withLockedValue { state in
          change(&state, delta)
          return !state.queue.isEmpty || !state.changedGroups.isEmpty
        }
        if hasWork { wake.add(true, cause: 0) }
      }
    }
    follow(.pods) { $0.podChanged($1.old, $1.new, revision: $1.revision, now: Self.now) }
    follow(.podGroups) { $0.podGroupChanged($1.key, $1.new, revision: $1.revision) }
    follow(.nodes) { $0.nodeChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.namespaces) { $0.namespaceChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.services) { $0.cluster.setService($1.key, $1.new) }
    follow(.podDisruptionBudgets) { $0.cluster.budgets.set($1.key, $1.new) }
    follow(.persistentVolumeClaims) { $0.claimChanged($1.key, $1.new, revision: $1.revision) }
    follow(.persistentVolumes) { $0.volumeChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.storageClasses) { $0.classChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.csiNodes) { $0.volumeLimitsChanged($1.key.name, $1.new, revision: $1.revision) }
    if options.countsVolumeAttachments {
      follow(.volumeAttachments) { $0.attachmentChanged($1.old, $1.new, revision: $1.revision) }
    }
    follow(.csiDrivers) { $0.driverChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.csiStorageCapacities) { $0.capacityChanged($1.key, $1.new, revision: $1.revision) }
    follow(.resourceClaims) { $0.deviceClaimChanged($1.key, $1.new, revision: $1.revision) }
    follow(.deviceClasses) { $0.deviceClassChanged($1.key.name, $1.new, revision: $1.revision) }
    follow(.resourceSlices) { $0.deviceSliceChanged($1.key.name, $1.new, revision: $1.revision) }
  }
}

extension GroupVersionResource {
  fileprivate static let csiStorageCapacities = Self(
    group: "storage.k8s.io", resource: "csistoragecapacities")
}
