import ClusterReader
import ControllerManager
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesSchema
import LogHistory
import LogTools
import PastCluster

/// Names the parts of a cluster that would have reacted to a fork's writes and did not run. Pure.
struct SimulationGaps {
  private static let builtIn: Set<String> = Set(BuiltInResources.all.map(\.storageGVR.storageName))

  private static let containers: String =
    "containers; images are assumed to exist, and new pods to become ready or complete"
  private static let time: String =
    "the passing of time, such as schedules, deadlines and tolerationSeconds"
  private static let permission: String = "your permission to make these writes"
  private static let users: String =
    "the permissions of users and groups, including yours; only those of pods are checked"
  private static let settings: String = "the servers' own settings; the defaults apply"
  private static let metrics: String = "metrics; autoscalers act only on their own changes"

  var after: ForkSnapshot
  var writes: [Event]
  var skippedWebhooks: [String]
  var visibility: ForkVisibility
  var hasSettings: Bool
  var hasDenials: Bool
  var foreign: ForeignCluster?

  private var settings: String { foreign == nil ? Self.settings : ForeignGaps.settings }
  private var foreignGaps: ForeignGaps { ForeignGaps(cluster: foreign, after: after) }

  /// The gaps of the fork before any write, for a user who can make any change in it.
  var general: [String] {
    [Self.containers, Self.time, Self.permission] + (hasSettings ? [] : [settings])
      + foreignGaps.general + Self.phrase(forControllers: visibility.disabledControllers)
      + (after.contains(resource: GroupVersionResource.horizontalPodAutoscalers.storageName)
        ? [Self.metrics] : [])
  }

  /// The gaps that the writes touch.
  var phrases: [String] {
    let written = written
    let resources = Set(written.compactMap { LogHistory.ObjectReference(key: $0.key)?.resource })
    func touches(_ inputs: [GroupVersionResource]) -> Bool {
      inputs.contains { resources.contains($0.storageName) }
    }
    func creates(_ resource: GroupVersionResource) -> Bool {
      writes.contains { $0.previous == nil && $0.key.hasPrefix(resource.prefix()) }
    }
    let controllers = visibility.disabledControllers.filter { name in
      guard name != ForkVisibility.scheduler else { return creates(.pods) }
      // A controller is named after the kind that it reconciles.
      return resources.contains { $0.hasPrefix(name) }
        || ControllerManager.registry.contains { $0.name == name && touches($0.requiredInputs) }
    }
    let conditions: [(phrase: String, isTouched: Bool)] = [
      (Self.containers, creates(.pods) || touches([.cronJobs])),
      (Self.time, touches([.cronJobs, .jobs]) || written.contains(where: Self.evictsLater)),
      // A caller who may list everything is taken for an administrator.
      (Self.permission, !visibility.unreadable.isEmpty && !written.isEmpty),
      (Self.users, writes.contains(where: Self.changesAccess)),
      // The settings choose the admission plugins, and the addresses and ports of Services.
      (settings, !hasSettings && (hasDenials || creates(.services))),
      (Self.metrics, touches([.horizontalPodAutoscalers]) || touchesAutoscaled(written)),
    ]
    let volumes = GroupVersionResource.persistentVolumes.prefix()
    let created = Set(
      writes.filter { $0.previous == nil && $0.key.hasPrefix(volumes) }
        .compactMap { LogHistory.ObjectReference(key: $0.key)?.name })
    return conditions.filter(\.isTouched).map(\.phrase) + Self.phrase(forControllers: controllers)
      + foreignGaps.phrases(for: written) + foreignGaps.unknownFields(in: writes) + skippedWebhooks
      + Set(written.flatMap { gaps(of: $0, created: created) }).sorted()
  }

  private static func phrase(forControllers names: Set<String>) -> [String] {
    let list = names.sorted().joined(separator: ", ")
    return names.isEmpty ? [] : ["controllers that need objects which you may not read: \(list)"]
  }

  /// Whether a client changed or deleted a role, or a binding of a user or group.
  private static func changesAccess(_ write: Event) -> Bool {
    guard write.provenance.agent != Fork.componentAgent, let previous = write.previous,
      let resource = LogHistory.ObjectReference(key: write.key)?.resource,
      resource.hasSuffix(".rbac.authorization.k8s.io")
    else { return false }
    let subjects = (try? JSONValue(parsing: previous.value))?["subjects"]?.arrayValue
    return subjects?.contains { $0["kind"] != "ServiceAccount" } ?? true
  }

  /// Whether the write leaves a node with a taint that evicts pods after their toleration.
  private static func evictsLater(_ write: Event) -> Bool {
    guard write.key.hasPrefix(GroupVersionResource.nodes.prefix()),
      let node = try? JSONValue(parsing: write.value)
    else { return false }
    return CoreV1.Node(node).spec.taints.contains { $0.effect == "NoExecute" }
  }

  private func touchesAutoscaled(_ written: [Event]) -> Bool {
    let keys = Set(written.map(\.key))
    return after.objects(.horizontalPodAutoscalers, namespace: nil).contains { autoscaler in
      let target = AutoscalingV2.HorizontalPodAutoscaler(autoscaler).spec.scaleTargetRef
      let group = target.apiVersion.split(separator: "/").dropLast().joined()
      // The plural of each built-in kind that scales. A custom one has the gap of its operator.
      return keys.contains(
        Key(
          resource: target.kind.lowercased() + "s", group: group,
          namespace: autoscaler.meta.namespace, name: target.name))
    }
  }

  /// The last write of each object.
  private var written: [Event] {
    var seen: Set<Key> = []
    return writes.reversed().filter {
      !LoggedEvent.isInternal($0.key) && seen.insert($0.key).inserted
    }
  }

  /// - Parameter created: The names of the volumes that the fork has created.
  private func gaps(of write: Event, created: Set<String>) -> [String] {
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
      let name = claim.spec.volumeName
      let volume = after.object(.persistentVolumes, name: name)?.meta
      if let provisioner = volume?.annotation(VolumeAnnotation.provisionedBy)
        ?? claim.metadata.annotation(VolumeAnnotation.provisioner),
        provisioner != LocalPath.provisioner, name.isEmpty || created.contains(name)
      {
        gaps.append(
          "the provisioner \(provisioner)" + (name.isEmpty ? "" : "; it is assumed to succeed"))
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
