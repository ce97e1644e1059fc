import KubernetesCore

/// Rejects pods with security settings that this node cannot enforce.
struct CapabilityAdmission: PodAdmissionHandler {
  var hasAppArmor: Bool

  func rejection(of pod: PodSpecification, fit: NodeFit) -> PodFailure? {
    let shared = pod.view.spec.securityContext
    if shared.supplementalGroupsPolicy == "Strict",
      CoreV1.Node(fit.node).status.features.supplementalGroupsPolicy != true
    {
      return PodFailure(
        reason: "SupplementalGroupsPolicyNotSupported",
        message: "SupplementalGroupsPolicy=Strict is not supported in this node")
    }
    let wantsAppArmor = pod.allContainers.contains {
      let profile = ContainerSecurity.appArmorProfile(pod: pod.view, container: $0.json)
      return !["", "Unconfined"].contains(CoreV1.AppArmorProfile(profile ?? .null).type)
    }
    guard wantsAppArmor, !hasAppArmor else { return nil }
    return PodFailure(
      reason: "AppArmor", message: "Cannot enforce AppArmor: AppArmor is not enabled on the host")
  }
}
