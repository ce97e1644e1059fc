import JSONDocument
import KubernetesCore

/// Decides which objects a controller produces again, so that a revert must not write them. Pure.
enum Regeneration {
  /// The resources whose content an owner's spec does not determine, such as a random password.
  private static let data: Set<String> = ["configmaps", "persistentvolumeclaims", "secrets"]
  /// The resources that built-in controllers derive from an owner.
  private static let derived: Set<String> = [
    "controllerrevisions", "csinodes", "endpointslices", "jobs", "leases", "podgroups", "pods",
    "replicasets", "resourceclaims", "resourceslices", "workloads",
  ]

  static let attachments: String = "volumeattachments.storage.k8s.io"

  /// Whether `subject` is left to a controller or an operator.
  static func covers(_ subject: RevertSubject) -> Bool {
    guard let object = subject.target ?? subject.current else { return false }
    // Writing one would attach a disk to its former node, or detach it from a running pod.
    if subject.reference.resource == attachments { return true }
    if let owner = object.meta.controller ?? subject.current?.meta.controller {
      let isWrittenByPerson = subject.scope != .allChanges && !subject.isWrittenBySystem
      if subject.target == nil, !isWrittenByPerson { return true }
      guard data.contains(subject.reference.resource) else {
        return derived.contains(subject.reference.shortResource) || isOperator(owner)
      }
      // An ephemeral claim has the name of its pod as a prefix.
      return subject.reference.isClaim && owner.kind == "Pod"
        && object.meta.name.hasPrefix(owner.name + "-")
    }
    guard subject.scope == .allChanges, subject.role != .named else { return false }
    switch subject.reference.resource {
    case "events", "leases.coordination.k8s.io": return true
    // The claims of a StatefulSet may have retained volumes.
    case "persistentvolumeclaims": return false
    case "serviceaccounts" where object.meta.name == "default":
      let content = subject.content(object)
      let isPlain = content.objectValue?.count == 3 && content["metadata"]?.objectValue?.count == 2
      return subject.target == nil || subject.current == nil && isPlain
    default: return Manifest.isFromControlPlane(object)
    }
  }

  /// False for a claim and a StatefulSet whose retention policy says that its claims outlive it.
  static func mayOwn(_ owner: JSONValue, _ dependent: ObjectReference) -> Bool {
    guard dependent.isClaim, owner["apiVersion"] == "apps/v1", owner["kind"] == "StatefulSet" else {
      return true
    }
    return AppsV1.StatefulSet(owner).spec.persistentVolumeClaimRetentionPolicy.whenDeleted
      == "Delete"
  }

  /// Whether the owner is a custom object, whose controller is not part of the control plane.
  static func isOperator(_ owner: OwnerReference) -> Bool {
    let type = GroupVersionResource(apiVersion: owner.apiVersion, "")
    return BuiltInResources.resource(group: type.group, version: type.version, kind: owner.kind)
      == nil
  }
}
