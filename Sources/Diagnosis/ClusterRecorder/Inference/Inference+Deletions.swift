import ClusterReader
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

// A deletion leaves no field manager. It is a controller's if the state gave one a reason for it.
extension Inference {
  /// By the taint that each sets before it drains a node.
  private static let autoscalers: [String: String] = [
    "ToBeDeletedByClusterAutoscaler": "cluster-autoscaler", "karpenter.sh/disrupted": "karpenter",
  ]

  func requester(of write: SourceWrite, in state: Lookup) -> Attribution {
    let object = write.object
    let definition = ClusterReader.definitions.key(name: write.resource.description)
    for (container, program) in [
      (Self.namespace(of: write), Attribution.controllerManager),
      (definition, Attribution.apiServer),
    ] {
      let deletion = recent[container].deletion
      if deletion > 0 || state(container)?.meta.isBeingDeleted == true {
        return .rule(program, cause: deletion)
      }
    }
    if write.resource == .pods, let author = disruptor(of: write, in: state) { return author }
    if let (key, reference) = owner(of: object) {
      let marks = recent[key]
      guard let owner = state(key), owner.meta.uid == reference.uid, !owner.meta.isBeingDeleted
      else { return .rule(Attribution.controllerManager, cause: marks.intent) }
      if isSurplus(write, of: owner, kind: reference.kind, marks: marks) {
        let creator = FieldManagers.creator(of: object)?.manager
        return .rule(creator ?? Attribution.controllerManager, cause: marks.intent)
      }
    }
    if let marker = HelmMarker(key: write.key, object: object) {
      if let run = helmRuns[marker.releaseID], run.revision >= recent.floor {
        return .rule(run.manager)
      }
      if marker.isRunning != nil, let creator = FieldManagers.creator(of: object) {
        return .rule(creator.manager)
      }
    }
    return cleaner(of: write, in: state) ?? Attribution()
  }

  /// Attributes the end of a deletion, which is no change of its own.
  func finisher(of write: SourceWrite) -> Attribution {
    var author = Attribution.rule(Attribution.controllerManager)
    let meta = (write.old ?? .null).meta
    if write.resource == .pods, meta.finalizers.isEmpty {
      let isAtOnce = meta.deletionGracePeriodSeconds == 0
      author = .rule(Attribution.kubelet)
      // The API server stores a deletion without a grace period as two writes.
      if isAtOnce, recent[write.key].last == recent[write.key].deletion {
        author = lastDeletion.flatMap { $0.key == write.key ? $0.author : nil } ?? Attribution()
      }
    } else if var released = write.old {
      released.meta.finalizers = []
      if let entry = FieldManagers.formerOwner(from: write.old ?? .null, to: released) {
        author = .rule(entry.manager)
      }
    }
    (author.isAutomatic, author.subresource) = (true, "")
    author.cause = recent[write.key].deletion
    return author
  }

  private func disruptor(of write: SourceWrite, in state: Lookup) -> Attribution? {
    let pod = CoreV1.Pod(write.object)
    if pod.metadata.controller?.kind == "Node" { return .rule(Attribution.kubelet) }
    guard let condition = pod.condition("DisruptionTarget"), condition.status == "True" else {
      return nil
    }
    let node = GroupVersionResource.nodes.key(name: pod.spec.nodeName)
    let taints = CoreV1.Node(state(node) ?? .null).spec.taints
    return switch condition.reason {
    case "EvictionByEvictionAPI":
      taints.compactMap { Self.autoscalers[$0.key] }.first.map {
        .rule($0, subresource: "eviction")
      }
        ?? Attribution(subresource: "eviction")
    case "PreemptionByScheduler": .rule(Attribution.scheduler)
    case "TerminationByKubelet": nil
    default: .rule(Attribution.controllerManager, cause: recent[node].intent)
    }
  }

  /// Whether a living owner has a reason to delete the object.
  private func isSurplus(
    _ write: SourceWrite, of owner: JSONValue, kind: String, marks: RecentWrites.Marks
  ) -> Bool {
    // Other kinds have these fields where a ReplicaSet has them.
    let set = AppsV1.ReplicaSet(owner)
    let observed: Int64? = set.status.observedGeneration
    let isReconciling = (observed ?? 0) > 0 && observed != owner.meta.generation
    guard write.resource == .pods else {
      return switch write.resource {
      case .replicaSets: AppsV1.ReplicaSet(write.object).spec.replicas == 0
      case .controllerRevisions, .endpointSlices, .resourceClaims: true
      default: kind == "CronJob" || isReconciling
      }
    }
    let pod = CoreV1.Pod(write.object)
    let existing: Int64? = set.status.replicas
    if isReconciling || existing ?? 0 > set.spec.replicas ?? .max { return true }
    switch kind {
    case "StatefulSet":
      let set = AppsV1.StatefulSet(owner)
      return pod.isTerminal
        || set.spec.updateStrategy.type != "OnDelete"
          && pod.metadata.label("controller-revision-hash") != set.status.updateRevision
    case "DaemonSet":
      let set = AppsV1.DaemonSet(owner)
      let node = GroupVersionResource.nodes.key(name: pod.spec.nodeName)
      return pod.isTerminal || recent[node].intent > marks.last
        || set.spec.updateStrategy.type != "OnDelete"
          && set.status.updatedNumberScheduled != set.status.desiredNumberScheduled
    case "Job":
      let job = BatchV1.Job(owner)
      return !pod.isTerminal && (job.spec.suspend == true || !job.status.conditions.isEmpty)
    default: return set.spec.replicas == 0
    }
  }

  /// Returns the component that removes such an object when it has served its purpose.
  private func cleaner(of write: SourceWrite, in state: Lookup) -> Attribution? {
    let object = write.object
    let controller = Attribution.rule(Attribution.controllerManager)
    switch write.resource.description {
    case "events", "ipaddresses.networking.k8s.io": return .rule(Attribution.apiServer)
    case "volumeattachments.storage.k8s.io", "certificatesigningrequests.certificates.k8s.io":
      return controller
    case "endpoints":
      let service = write.neighbor(.services, object.meta.name)
      guard state(service) == nil, recent[service].deletion > 0 else { return nil }
      return .rule(Attribution.apiServer, cause: recent[service].deletion)
    case "leases.coordination.k8s.io":
      return FieldManagers.creator(of: object).map { .rule($0.manager) }
    case "jobs.batch":
      let job = BatchV1.Job(object)
      let hasExpired = job.spec.ttlSecondsAfterFinished != nil && !job.status.conditions.isEmpty
      return hasExpired ? controller : nil
    case "persistentvolumes":
      let volume = CoreV1.PersistentVolume(object)
      guard volume.status.phase == "Released", volume.spec.persistentVolumeReclaimPolicy == "Delete"
      else { return nil }
      let provisioner = FieldManagers.creator(of: object)?.manager ?? controller.name
      return .rule(provisioner, cause: recent[write.key].last)
    default: return nil
    }
  }
}
