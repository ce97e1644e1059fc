import JSONDocument
import KubernetesCore

/// The health of a Deployment, StatefulSet, DaemonSet or Job according to its own status.
package struct WorkloadStatus: Sendable {
  /// Storage names by kind.
  package static let resources: [String: String] = [
    "Deployment": "deployments.apps", "StatefulSet": "statefulsets.apps",
    "DaemonSet": "daemonsets.apps", "Job": "jobs.batch",
  ]

  package private(set) var health: Health = Health(.healthy)
  /// Ready and desired pods; for a Job, succeeded and required completions.
  package private(set) var ready: Int64 = 0
  package private(set) var desired: Int64 = 0

  package init(_ object: JSONValue) {
    var live = object
    live.meta.deletionTimestamp = nil
    let deployment = AppsV1.Deployment(object)
    let keepsPods = ["ReplicaSet", "ReplicationController"].contains(deployment.kind)
    let resource =
      keepsPods ? "replicasets.apps" : Self.resources[deployment.kind] ?? "deployments.apps"
    if deployment.kind == "Job" {
      assess(BatchV1.Job(object))
    } else if let counts = WorkloadCounts(
      live, as: Subject(resource: resource, namespace: "", name: ""))
    {
      (ready, desired) = (counts.ready, counts.desired)
      let failure = deployment.status.conditions.first {
        ["ProgressDeadlineExceeded", "ReplicaSetCreateError"].contains($0.reason)
          || $0.type == "ReplicaFailure" && $0.status == "True"
      }
      assessReplicas(isRolledOut: counts.isSettled, failure: failure?.reason)
    }
    if object.meta.isBeingDeleted { health = Health(.idle, "Terminating") }
  }

  /// Whether an object of any kind lacks pods or a volume, for whatever reason.
  package static func isIncomplete(_ object: JSONValue, as subject: Subject) -> Bool {
    let pod = CoreV1.Pod(object)
    if subject.isOne(of: .pods) { return pod.status.phase != "Succeeded" && !pod.isReady }
    // A custom workload usually has its counts where a ReplicaSet has them.
    let counts =
      WorkloadCounts(object, as: subject)
      ?? AppsV1.ReplicaSet(object).spec.replicas.flatMap { _ in
        WorkloadCounts(object, as: Subject(.replicaSets))
      }
    guard let counts else { return ["Pending", "Lost", "Failed"].contains(pod.status.phase) }
    return counts.shortfall > 0
      || counts.desired > 0 && counts.existing < BatchV1.Job(object).spec.parallelism ?? 0
  }

  private mutating func assessReplicas(isRolledOut: Bool, failure: String? = nil) {
    if ready == 0 {
      health = desired == 0 ? Health(.idle, "No replicas") : Health(.down, failure ?? "")
    } else if ready < desired || desired == 0 || !isRolledOut {
      health = failure.map { Health(.degraded, $0) } ?? Health(.progressing)
    }
  }

  private mutating func assess(_ job: BatchV1.Job) {
    (ready, desired) = (job.status.succeeded ?? 0, job.spec.completions ?? 1)
    if let failure = job.failure {
      health = Health(.down, failure.reason.isEmpty ? "Failed" : failure.reason)
    } else if job.isComplete {
      health = .complete
    } else if job.status.conditions.contains(where: {
      $0.type == "Suspended" && $0.status == "True"
    }) {
      health = Health(.idle, "Suspended")
    } else if job.status.failed ?? 0 > 0 {
      health = Health(.degraded, "Pod failed")
    }
  }
}
