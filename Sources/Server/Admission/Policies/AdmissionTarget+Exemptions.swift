import APIRegistry
import KubernetesCore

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
extension AdmissionTarget {
  var skipsWebhooks: Bool { !isCustom && group == ResourceInfo.admissionGroup }

  var skipsPolicies: Bool { isAdmissionPolicyOrBinding || isReview }
}
