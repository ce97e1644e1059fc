import KubernetesAPI

/// The requests that webhooks and admission policies never see.
///
/// | resources | webhooks | policies |
/// |---|---|---|
/// | admission policies and their bindings | skipped | skipped |
/// | webhook configurations | skipped | applied |
/// | token, subject and access reviews | called | skipped |
///
/// A broken webhook or policy can therefore always be removed. Custom resources are never exempt,
/// whatever their group.
extension AdmissionSubject {
  var skipsWebhooks: Bool { info.custom == nil && info.group == Registry.policyGroup }

  var skipsPolicies: Bool { info.isAdmissionPolicyOrBinding || isQuestion }
}

extension ResourceInfo {
  /// Whether this is a validating or mutating admission policy, or a binding of one.
  var isAdmissionPolicyOrBinding: Bool {
    group == Registry.policyGroup && custom == nil && Self.policyResources.contains(resource)
  }

  private static let policyResources: Set<String> = [
    "validatingadmissionpolicies", "validatingadmissionpolicybindings",
    "mutatingadmissionpolicies", "mutatingadmissionpolicybindings",
  ]
}
