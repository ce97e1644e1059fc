import JSONDocument
import KubernetesCore

/// The pod counts of a built-in workload, the same for every kind.
package struct WorkloadCounts {
  package static let resources: [GroupVersionResource] = [
    .deployments, .statefulSets, .daemonSets, .replicaSets, .replicationControllers, .jobs,
  ]

  package var desired: Int64
  package var existing: Int64
  package var ready: Int64
  /// The pods of the current template; nil if template changes are not rolled out to all pods.
  package var updated: Int64?
  package var template: JSONValue
  /// The message of a Job that has failed, or only waits for its pods to end.
  package var failure: String?
  /// Whether the status is that of the current spec. A Job does not say.
  package var isObserved: Bool = true
  /// Whether a pause, a partition or the strategy OnDelete keeps pods of an old template.
  package var isHeld: Bool = false
  /// The pods that a rollout has yet to replace.
  private var outdated: Int64 = 0

  package var shortfall: Int64 { max(0, desired - ready) }

  package var isRolledOut: Bool {
    updated.map { $0 >= desired && existing <= $0 } ?? true
  }

  /// Whether all pods that are to be replaced are, and no surplus is left.
  var isSettled: Bool { isObserved && outdated <= 0 && existing <= desired }

  /// Returns nil for another kind of object, and for a workload that is being deleted.
  package init?(_ object: JSONValue?, as subject: Subject) {
    guard let object, !object.meta.isBeingDeleted else { return nil }
    switch Self.resources.first(where: { subject.isOne(of: $0) }) {
    case .deployments?:
      let (spec, status) = (AppsV1.Deployment(object).spec, AppsV1.Deployment(object).status)
      self.init(spec.replicas, status.replicas, status.readyReplicas, spec.template)
      if spec.paused != true { updated = status.updatedReplicas ?? 0 }
    case .statefulSets?:
      let (spec, status) = (AppsV1.StatefulSet(object).spec, AppsV1.StatefulSet(object).status)
      self.init(spec.replicas, status.replicas, status.readyReplicas, spec.template)
      let strategy = spec.updateStrategy
      if strategy.type != "OnDelete", strategy.rollingUpdate.partition ?? 0 == 0 {
        updated = status.updatedReplicas ?? 0
      } else if strategy.type != "OnDelete" {
        outdated = desired - (strategy.rollingUpdate.partition ?? 0) - (status.updatedReplicas ?? 0)
      }
    case .daemonSets?:
      let (spec, status) = (AppsV1.DaemonSet(object).spec, AppsV1.DaemonSet(object).status)
      self.init(
        status.desiredNumberScheduled ?? 0, status.currentNumberScheduled, status.numberReady,
        spec.template)
      if spec.updateStrategy.type != "OnDelete" { updated = status.updatedNumberScheduled ?? 0 }
    case .replicaSets?:
      let (spec, status) = (AppsV1.ReplicaSet(object).spec, AppsV1.ReplicaSet(object).status)
      self.init(spec.replicas, status.replicas, status.readyReplicas, spec.template)
    case .replicationControllers?:
      let controller = CoreV1.ReplicationController(object)
      let (spec, status) = (controller.spec, controller.status)
      self.init(spec.replicas, status.replicas, status.readyReplicas, spec.template)
    case .jobs?:
      // A Job needs one pod for as long as it is to run.
      let job = BatchV1.Job(object)
      let isIdle = job.hasEnded || job.spec.suspend == true || job.spec.parallelism == 0
      self.init(isIdle ? 0 : 1, job.status.active, job.status.active, job.spec.template)
      failure = job.failure?.message
    default: return nil
    }
    isHeld = updated == nil && subject.isOne(of: .deployments, .statefulSets, .daemonSets)
    if let updated { outdated = desired - updated }
    // The other kinds have the field in the same place.
    let observed = AppsV1.ReplicaSet(object).status.observedGeneration ?? 0
    isObserved = subject.isOne(of: .jobs) || observed >= object.meta.generation
  }

  private init(
    _ desired: Int64?, _ existing: Int64?, _ ready: Int64?, _ template: CoreV1.PodTemplateSpec
  ) {
    self.desired = desired ?? 1
    self.existing = existing ?? 0
    self.ready = ready ?? 0
    self.template = template.json
  }
}
