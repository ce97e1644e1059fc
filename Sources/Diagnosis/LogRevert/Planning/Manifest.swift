import ClusterFork
import JSONDocument
import KubernetesCore

/// Separates the fields that a client wrote from those that the control plane added.
enum Manifest {
  private static let systemMetadata: [String] = [
    "uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp",
    "deletionGracePeriodSeconds", "managedFields", "selfLink",
  ]
  /// Includes the writers of host records and join tokens, which must follow the real membership.
  private static let controlPlaneManagers: Set<String> = [
    "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "taffrail-hosts",
    "taffrail-token", Fork.componentAgent,
  ]
  private static let jobLabels: [String] = [
    "batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name", "controller-uid",
    "job-name",
  ]

  /// Returns `object` without its status and the fields that the control plane assigns.
  ///
  /// - Parameter resource: The plural with its group, such as `deployments.apps`.
  static func fields(of object: JSONValue, resource: String) -> JSONValue {
    var manifest = object
    manifest["status"] = nil
    for key in systemMetadata { manifest.set(nil, at: "metadata", key) }
    for path in assignedPaths(of: object, resource: resource) {
      manifest.set(nil, path: path[...])
      let parent = path.dropLast()
      if ["labels", "annotations", "data"].contains(parent.last ?? ""),
        manifest.at(path: parent)?.objectValue?.isEmpty == true
      {
        manifest.set(nil, path: parent)
      }
    }
    return manifest
  }

  /// Like `fields`, but also without finalizers and owners, which controllers add at any time.
  static func content(of object: JSONValue, resource: String) -> JSONValue {
    var manifest = fields(of: object, resource: resource)
    for key in ["finalizers", "ownerReferences"] { manifest.set(nil, at: "metadata", key) }
    return manifest
  }

  /// Returns the body of the request that creates `object` again.
  static func creation(of object: JSONValue, resource: String) -> JSONValue {
    var manifest = fields(of: object, resource: resource)
    manifest.meta.finalizers = object.meta.finalizers.filter {
      !$0.contains("kubernetes.io/") && $0 != "orphan" && $0 != "foregroundDeletion"
    }
    // Without a status subresource it is ordinary data. With one, the server ignores it.
    if !BuiltInResources.all.contains(where: { $0.groupResource == resource }) {
      manifest["status"] = object["status"]
    }
    return resource == "persistentvolumes" ? reserving(manifest) : manifest
  }

  /// Returns a PersistentVolume that binds to the next claim with the name of its former one.
  static func reserving(_ volume: JSONValue) -> JSONValue {
    var volume = volume
    for key in ["uid", "resourceVersion"] { volume.set(nil, at: "spec", "claimRef", key) }
    return volume
  }

  /// Returns a PersistentVolume with the reclaim policy Retain.
  static func retaining(_ volume: JSONValue) -> JSONValue {
    var retained = CoreV1.PersistentVolume(volume)
    retained.spec.persistentVolumeReclaimPolicy = "Retain"
    return retained.json
  }

  /// Whether only the control plane has written `object`, like the Endpoints of a Service.
  static func isFromControlPlane(_ object: JSONValue) -> Bool {
    let managers = object.meta.managedFields
    return !managers.isEmpty && managers.allSatisfy(isControlPlane)
  }

  static func isControlPlane(_ entry: MetaV1.ManagedFieldsEntry) -> Bool {
    controlPlaneManagers.contains(entry.manager)
  }

  private static func assignedPaths(of object: JSONValue, resource: String) -> [[String]] {
    func annotations(_ keys: String...) -> [[String]] {
      keys.map { ["metadata", "annotations", $0] }
    }
    switch resource {
    case "deployments.apps": return annotations("deployment.kubernetes.io/revision")
    case "daemonsets.apps": return annotations("deprecated.daemonset.template.generation")
    case "jobs.batch" where BatchV1.Job(object).spec.manualSelector != true:
      return [["spec", "selector"]]
        + jobLabels.flatMap {
          [["metadata", "labels", $0], ["spec", "template", "metadata", "labels", $0]]
        }
    case "pods":
      let isPinned = object.meta.managedFields.contains {
        !controlPlaneManagers.contains($0.manager)
          && $0.json.at("fieldsV1", "f:spec", "f:nodeName") != nil
      }
      let fields = ["ephemeralContainers", "priority", "preemptionPolicy"]
      return (isPinned ? fields : fields + ["nodeName"]).map { ["spec", $0] }
        + ["region", "zone"].map { ["metadata", "labels", "topology.kubernetes.io/\($0)"] }
    case "persistentvolumeclaims":
      return [["spec", "volumeName"]]
        + annotations(
          VolumeAnnotation.bindCompleted, VolumeAnnotation.boundByController,
          VolumeAnnotation.provisioner, VolumeAnnotation.betaProvisioner,
          VolumeAnnotation.selectedNode, "volume.kubernetes.io/storage-resizer")
    case "persistentvolumes": return annotations(VolumeAnnotation.boundByController)
    case "secrets" where object["type"] == "kubernetes.io/service-account-token":
      return ["token", "ca.crt", "namespace"].map { ["data", $0] }
        + annotations("kubernetes.io/service-account.uid")
        + [["metadata", "labels", "kubernetes.io/legacy-token-last-used"]]
    default: return []
    }
  }
}
