import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesSchema
import LogHistory

/// Names the parts of a cluster that would have reacted to a fork's writes and did not run. Pure.
struct SimulationGaps {
  private static let builtIn: Set<String> = Set(BuiltInResources.all.map(\.storageGVR.storageName))

  var after: ForkSnapshot
  var writes: [Event]
  var skippedWebhooks: [String]
  var visibility: ForkVisibility
  var hasSettings: Bool

  var phrases: [String] {
    var phrases = [
      "containers; images are assumed to exist, and new pods to become ready or complete",
      "the passing of time, such as schedules, deadlines and tolerationSeconds",
      "your permission to make these writes",
    ]
    if !hasSettings { phrases.append("the servers' own settings; the defaults apply") }
    let disabled = visibility.disabledControllers.sorted()
    if !disabled.isEmpty {
      phrases.append(
        "controllers that need objects which you may not read: \(disabled.joined(separator: ", "))")
    }
    return phrases + skippedWebhooks + Set(written.flatMap(gaps)).sorted()
      + (after.contains(resource: GroupVersionResource.horizontalPodAutoscalers.storageName)
        ? ["metrics; autoscalers act only on their own changes"] : [])
  }

  /// The last write of each object.
  private var written: [Event] {
    var seen: Set<Key> = []
    return writes.reversed().filter {
      !LoggedEvent.isInternal($0.key) && seen.insert($0.key).inserted
    }
  }

  private func gaps(of write: Event) -> [String] {
    guard let resource = LogHistory.ObjectReference(key: write.key)?.resource, resource != "events"
    else { return [] }
    var gaps = Self.builtIn.contains(resource) ? [] : ["operators of \(resource)"]
    guard write.kind == .put, let object = try? JSONValue(parsing: write.value) else { return gaps }
    if object.meta.isBeingDeleted {
      gaps += object.meta.finalizers.filter(Self.isForeign).map {
        "the owner of the finalizer \($0)"
      }
    }
    switch resource {
    case "pods":
      let scheduler = CoreV1.Pod(object).spec.schedulerName
      if !["", "default-scheduler"].contains(scheduler) {
        gaps.append("the scheduler \(scheduler)")
      }
      gaps += drivers(of: object).map {
        "the CSI driver \($0); its volumes are assumed to attach and mount"
      }
    case "persistentvolumeclaims":
      let claim = CoreV1.PersistentVolumeClaim(object)
      if claim.spec.volumeName.isEmpty,
        let provisioner = claim.metadata.annotation("volume.kubernetes.io/storage-provisioner"),
        provisioner != LocalPath.provisioner
      {
        gaps.append("the provisioner \(provisioner)")
      }
    case "apiservices.apiregistration.k8s.io": gaps.append("aggregated APIs")
    default: break
    }
    return gaps
  }

  /// Returns the CSI drivers of a pod's inline volumes and bound claims.
  private func drivers(of pod: JSONValue) -> [String] {
    let bound = ClaimFacts.claims(of: pod).compactMap { claim in
      after.object(.persistentVolumeClaims, namespace: pod.meta.namespace, name: claim.name)
        .flatMap { after.object(.persistentVolumes, name: ClaimFacts($0).volumeName) }
        .map { CoreV1.PersistentVolume($0).spec.csi.driver }
    }
    return (bound + CoreV1.Pod(pod).spec.volumes.map(\.csi.driver)).filter { !$0.isEmpty }
  }

  /// Whether none of the built-in controllers removes the finalizer.
  private static func isForeign(_ finalizer: String) -> Bool {
    let domain = finalizer.prefix { $0 != "/" }
    return !["orphan", "foregroundDeletion", "kubernetes.io", "taffrail.dev"].contains(domain)
      && !["batch.kubernetes.io", "customresourcecleanup.apiextensions.k8s.io"].contains(domain)
  }
}
