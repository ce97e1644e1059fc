import APIRegistry
import ClusterConfiguration

/// The built-in admission plugins.
package enum AdmissionPlugins {
  /// Returns new instances of all plugins. Each phase runs its plugins in this order.
  package static func ordered(
    tolerations: DefaultTolerations = DefaultTolerations(),
    podSecurity: PodSecuritySettings = PodSecuritySettings(), nodeClaims: NodeClaimCheck? = nil
  ) -> [any AdmissionStage] {
    [
      NamespaceLifecyclePlugin(),
      LimitRangerPlugin(),
      PodTemplateCache([
        ServiceAccountPlugin(),
        PriorityPlugin(),
        DefaultTolerationSecondsPlugin(tolerations),
        RuntimeClassPlugin(),
      ]),
      PodTopologyLabelsPlugin(),
      NodeRestrictionPlugin(claims: nodeClaims),
      ManifestSourceProtectionPlugin(),
      TaintNodesByConditionPlugin(),
      StorageObjectInUseProtectionPlugin(),
      PodGroupProtectionPlugin(),
      PodGroupWorkloadExistsPlugin(),
      DefaultStorageClassPlugin(),
      DefaultIngressClassPlugin(),
      PersistentVolumeClaimResizePlugin(),
      NodeDeclaredFeatureValidatorPlugin(),
      JobValidationPlugin(),
      PodResizeValidatorPlugin(),
      CertificateApprovalPlugin(),
      CertificateSigningPlugin(),
      CertificateSubjectRestrictionPlugin(),
      PodSecurityPlugin(podSecurity),
      // Add new plugins above: policies and webhooks must see the result of all built-in plugins.
      MutatingAdmissionPolicyPlugin(),
      MutatingAdmissionWebhookPlugin(),
      ValidatingAdmissionPolicyPlugin(),
      ValidatingAdmissionWebhookPlugin(),
      ResourceQuotaPlugin(),
    ]
  }

  /// The names of all plugins, in order.
  package static let names: [String] = AdmissionChain.plugins(in: ordered()).map { $0.name }

  /// The kube-apiserver plugins that Taffrail lacks. Disabling one is accepted and has no effect.
  package static let upstreamOnlyNames: Set<String> = [
    "AlwaysAdmit", "AlwaysDeny", "AlwaysPullImages", "ClusterTrustBundleAttest",
    "DenyServiceExternalIPs", "EventRateLimit", "ExtendedResourceToleration", "ImagePolicyWebhook",
    "LimitPodHardAntiAffinityTopology", "NamespaceAutoProvision",
    "NamespaceExists", "OwnerReferencesPermissionEnforcement", "PodNodeSelector",
    "PodTolerationRestriction",
  ]
}
