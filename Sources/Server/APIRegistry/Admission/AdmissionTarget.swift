import KubernetesCore
import KubernetesRules

/// An operation on a resource or subresource, in any version. Plugins select requests by it.
package struct AdmissionTarget: Sendable, Hashable {
  package typealias Operation = AdmissionAttributes.Operation

  package let operation: Operation
  package let group: String
  package let resource: String
  /// The resource qualified by its group, such as `pods` or `deployments.apps`.
  package let groupResource: String
  /// Empty for the object itself.
  package let subresource: String
  package let isNamespaced: Bool
  /// Whether a CRD defines the resource.
  package let isCustom: Bool
  /// Whether the resource is a token, subject or access review.
  package let isReview: Bool
  /// Whether the resource is an admission policy or a binding of one.
  package let isAdmissionPolicyOrBinding: Bool

  package init(_ operation: Operation, _ info: ResourceInfo, subresource: String = "") {
    self.operation = operation
    self.subresource = subresource
    group = info.group
    resource = info.resource
    groupResource = info.groupResource
    isNamespaced = info.namespaced
    isCustom = info.custom != nil
    isReview = info.isReview
    isAdmissionPolicyOrBinding = info.isAdmissionPolicyOrBinding
  }

  /// Whether the operation is a create or an update.
  package var isCreateOrUpdate: Bool { operation == .create || operation == .update }

  /// Whether this is exactly the given operation, resource and subresource.
  package func matches(_ operation: Operation, _ groupResource: String, _ subresource: String = "")
    -> Bool
  {
    self.operation == operation && self.groupResource == groupResource
      && self.subresource == subresource
  }
}

extension ResourceInfo {
  /// The API group of admission policies and webhook configurations.
  package static let admissionGroup: String = "admissionregistration.k8s.io"

  private static let policyResources: Set<String> = [
    "validatingadmissionpolicies", "validatingadmissionpolicybindings",
    "mutatingadmissionpolicies", "mutatingadmissionpolicybindings",
  ]

  /// Whether this is a validating or mutating admission policy, or a binding of one.
  var isAdmissionPolicyOrBinding: Bool {
    group == Self.admissionGroup && custom == nil && Self.policyResources.contains(resource)
  }

  fileprivate var isReview: Bool {
    custom == nil && (group == "authorization.k8s.io" || group == "authentication.k8s.io")
  }
}
