import KubernetesAPI

/// The part of `metadata` that a write through a subresource cannot change.
///
/// The scope is the same for PUT, every patch type and server-side apply. No write changes `uid`,
/// `creationTimestamp` or `generation`, and validation rejects a change to a deletion field that
/// the scope does not preserve.
struct MetadataScope: Sendable {
  /// Fields that keep their stored value, whatever the request says.
  let preserved: [String]

  /// Whether labels, annotations, finalizers and owner references are all preserved.
  var preservesUserMetadata: Bool { Self.userFields.allSatisfy(preserved.contains) }

  /// - Parameter subresource: empty for the resource itself.
  init(_ info: ResourceInfo, subresource: String) {
    preserved =
      switch subresource {
      case "status":
        info.custom == nil ? Self.statusTable[info.groupResource] ?? [] : Self.allFields
      case "ephemeralcontainers", "resize": Self.allFields
      default: []
      }
  }

  private static let userFields: [String] = [
    "labels", "annotations", "finalizers", "ownerReferences",
  ]
  private static let userFieldsAndDeletion: [String] = userFields + ["deletionTimestamp"]
  private static let allFields: [String] =
    userFieldsAndDeletion + ["generateName", "deletionGracePeriodSeconds"]

  /// The preserved fields of built-in status subresources. Those not listed preserve none.
  private static let statusTable: [String: [String]] = [
    "pods": ["ownerReferences", "deletionTimestamp"],
    "deployments.apps": ["labels"],
    "apiservices.apiregistration.k8s.io": userFields,
    "resourceclaims.resource.k8s.io": userFieldsAndDeletion,
    "servicecidrs.networking.k8s.io": userFieldsAndDeletion,
    "validatingadmissionpolicies.admissionregistration.k8s.io": userFieldsAndDeletion,
    "volumeattachments.storage.k8s.io": userFieldsAndDeletion,
    "flowschemas.flowcontrol.apiserver.k8s.io": allFields,
    "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io": allFields,
  ]
}
