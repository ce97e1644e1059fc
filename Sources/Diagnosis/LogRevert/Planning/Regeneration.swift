import ChangeOwners
import ClusterReader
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
  /// A node's observations, which nobody else can make again.
  static let trafficReports: String = GroupVersionResource.trafficReports.description

  /// Whether a claim is that of an ephemeral volume, which has the name of its pod as a prefix.
  static func isEphemeral(_ claim: JSONValue, ownedBy owner: OwnerReference) -> Bool {
    owner.kind == "Pod" && claim.meta.name.hasPrefix(owner.name + "-")
  }

  /// Whether `subject` is left to a controller or an operator.
  static func covers(_ subject: RevertSubject) -> Bool {
    guard let object = subject.target ?? subject.current else { return false }
    if ClusterReader.isBuiltInOutline(object) { return true }
    // Writing one would attach a disk to its former node, or detach it from a running pod.
    if [attachments, trafficReports].contains(subject.reference.resource) { return true }
    if let owner = object.meta.controller ?? subject.current?.meta.controller {
      let isWrittenByPerson = subject.scope != .allChanges && !subject.isWrittenBySystem
      if subject.target == nil, !isWrittenByPerson { return true }
      guard data.contains(subject.reference.resource) else {
        return derived.contains(subject.reference.shortResource) || owner.isCustom
      }
      return subject.reference.isClaim && isEphemeral(object, ownedBy: owner)
    }
    if isDerivedWithoutOwner(subject, object) { return true }
    guard subject.role != .named else { return false }
    if subject.reference.resource == "events" { return true }
    guard subject.scope == .allChanges else { return false }
    switch subject.reference.resource {
    case "leases.coordination.k8s.io": return true
    // The claims of a StatefulSet may have retained volumes.
    case "persistentvolumeclaims": return false
    case "serviceaccounts" where object.meta.name == "default": return subject.target == nil
    default: return Manifest.isFromControlPlane(object)
    }
  }

  /// Whether the control plane derives the object, or has created it again, although no owner
  /// reference says so. Writing it would race with its controller.
  private static func isDerivedWithoutOwner(_ subject: RevertSubject, _ object: JSONValue) -> Bool {
    guard subject.target != nil else { return false }
    switch (subject.reference.resource, object.meta.name) {
    case ("endpoints", _):
      // Those of a Service without a selector have addresses that a client wrote.
      let writers = object.meta.managedFields.filter { $0.fieldsV1?["f:subsets"] != nil }
      return writers.isEmpty
        ? object.meta.label("endpoints.kubernetes.io/managed-by") != nil
          || Manifest.isFromControlPlane(object)
        : writers.allSatisfy(Manifest.isControlPlane)
    case ("serviceaccounts", "default"):
      let content = subject.content(object)
      return subject.current == nil && content.objectValue?.count == 3
        && content["metadata"]?.objectValue?.count == 2
    case ("configmaps", "kube-root-ca.crt") where subject.current == nil:
      return Manifest.isFromControlPlane(object)
    default:
      guard let current = subject.current, current.meta.uid != object.meta.uid else { return false }
      return Manifest.isFromControlPlane(object) && isRecreated(current, subject.reference)
    }
  }

  /// Whether a controller created `object` in place of a deleted one, and no data depends on it.
  static func isRecreated(_ object: JSONValue, _ reference: ObjectReference) -> Bool {
    Manifest.isFromControlPlane(object) && !reference.isClaim
      && reference.resource != "persistentvolumes"
  }

  /// Returns `desired` with the fields that a controller computes taken from `present`.
  static func keepingComputedFields(of present: JSONValue, in desired: JSONValue) -> JSONValue {
    // RBAC has no typed views.
    guard desired["kind"] == "ClusterRole", desired["aggregationRule"] != nil else {
      return desired
    }
    var desired = desired
    desired["rules"] = present["rules"]
    return desired
  }

  /// False for a claim and a StatefulSet whose retention policy says that its claims outlive it.
  static func mayOwn(_ owner: JSONValue, _ dependent: ObjectReference) -> Bool {
    guard dependent.isClaim, owner["apiVersion"] == "apps/v1", owner["kind"] == "StatefulSet" else {
      return true
    }
    return AppsV1.StatefulSet(owner).spec.persistentVolumeClaimRetentionPolicy.whenDeleted
      == "Delete"
  }
}
