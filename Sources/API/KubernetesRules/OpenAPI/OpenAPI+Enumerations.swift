import JSONDocument
import KubernetesSchema

extension OpenAPI.Schemas {
  /// What a text may be, in a field of a type; for lists and maps, in their elements.
  func enumeration(of field: String, in type: TypeInfo) -> JSONValue? {
    guard let values = Self.enumerations["\(type.packagedName).\(field)"] else { return nil }
    return .array(
      values.split(separator: "|", omittingEmptySubsequences: false).map { .string(String($0)) })
  }

  private static let signals =
    "SIGABRT|SIGALRM|SIGBUS|SIGCHLD|SIGCLD|SIGCONT|SIGFPE|SIGHUP|SIGILL|SIGINT|SIGIO|"
    + "SIGIOT|SIGKILL|SIGPIPE|SIGPOLL|SIGPROF|SIGPWR|SIGQUIT|SIGRTMAX|SIGRTMAX-1|"
    + "SIGRTMAX-10|SIGRTMAX-11|SIGRTMAX-12|SIGRTMAX-13|SIGRTMAX-14|SIGRTMAX-2|SIGRTMAX-3|"
    + "SIGRTMAX-4|SIGRTMAX-5|SIGRTMAX-6|SIGRTMAX-7|SIGRTMAX-8|SIGRTMAX-9|SIGRTMIN|"
    + "SIGRTMIN+1|SIGRTMIN+10|SIGRTMIN+11|SIGRTMIN+12|SIGRTMIN+13|SIGRTMIN+14|SIGRTMIN+15|"
    + "SIGRTMIN+2|SIGRTMIN+3|SIGRTMIN+4|SIGRTMIN+5|SIGRTMIN+6|SIGRTMIN+7|SIGRTMIN+8|"
    + "SIGRTMIN+9|SIGSEGV|SIGSTKFLT|SIGSTOP|SIGSYS|SIGTERM|SIGTRAP|SIGTSTP|SIGTTIN|SIGTTOU|"
    + "SIGURG|SIGUSR1|SIGUSR2|SIGVTALRM|SIGWINCH|SIGXCPU|SIGXFSZ"

  // As validation has them.
  private static let accessModes = text(Validation.Checker.accessModes)
  private static let quotaScopes = text(Validation.Checker.quotaScopes)
  private static let certificateUsages = text(Validation.Checker.certificateUsages)

  private static func text(_ values: some Sequence<String>) -> String {
    values.sorted().joined(separator: "|")
  }

  private static let enumerations: [String: String] = [
    "admissionregistration.v1.MatchResources.matchPolicy": "Equivalent|Exact",
    "admissionregistration.v1.MutatingWebhook.failurePolicy": "Fail|Ignore",
    "admissionregistration.v1.MutatingWebhook.matchPolicy": "Equivalent|Exact",
    "admissionregistration.v1.MutatingWebhook.sideEffects": "None|NoneOnDryRun|Some|Unknown",
    "admissionregistration.v1.NamedRuleWithOperations.operations": "*|CONNECT|CREATE|DELETE|UPDATE",
    "admissionregistration.v1.RuleWithOperations.operations": "*|CONNECT|CREATE|DELETE|UPDATE",
    "admissionregistration.v1.ValidatingAdmissionPolicyBindingSpec.validationActions":
      "Audit|Deny|Warn",
    "admissionregistration.v1.ValidatingAdmissionPolicySpec.failurePolicy": "Fail|Ignore",
    "admissionregistration.v1.ValidatingWebhook.failurePolicy": "Fail|Ignore",
    "admissionregistration.v1.ValidatingWebhook.matchPolicy": "Equivalent|Exact",
    "admissionregistration.v1.ValidatingWebhook.sideEffects": "None|NoneOnDryRun|Some|Unknown",
    "apiextensions.v1.ValidationRule.reason":
      "FieldValueDuplicate|FieldValueForbidden|FieldValueInvalid|FieldValueRequired",
    "apps.v1.DaemonSetUpdateStrategy.type": "OnDelete|RollingUpdate",
    "apps.v1.DeploymentStrategy.type": "Recreate|RollingUpdate",
    "apps.v1.StatefulSetSpec.podManagementPolicy": "OrderedReady|Parallel",
    "apps.v1.StatefulSetUpdateStrategy.type": "OnDelete|RollingUpdate",
    "batch.v1.CronJobSpec.concurrencyPolicy": "Allow|Forbid|Replace",
    "batch.v1.JobSpec.completionMode": "Indexed|NonIndexed",
    "batch.v1.JobSpec.podReplacementPolicy": "Failed|TerminatingOrFailed",
    "batch.v1.PodFailurePolicyOnExitCodesRequirement.operator": "In|NotIn",
    "batch.v1.PodFailurePolicyRule.action": "Count|FailIndex|FailJob|Ignore",
    "certificates.v1.CertificateSigningRequestSpec.usages": certificateUsages,
    "core.v1.AppArmorProfile.type": "Localhost|RuntimeDefault|Unconfined",
    "core.v1.AzureDiskVolumeSource.cachingMode": "None|ReadOnly|ReadWrite",
    "core.v1.AzureDiskVolumeSource.kind": "Dedicated|Managed|Shared",
    "core.v1.Container.imagePullPolicy": "Always|IfNotPresent|Never",
    "core.v1.Container.terminationMessagePolicy": "FallbackToLogsOnError|File",
    "core.v1.ContainerPort.protocol": "SCTP|TCP|UDP",
    "core.v1.ContainerStatus.stopSignal": signals,
    "core.v1.EndpointPort.protocol": "SCTP|TCP|UDP",
    "core.v1.EphemeralContainer.imagePullPolicy": "Always|IfNotPresent|Never",
    "core.v1.EphemeralContainer.terminationMessagePolicy": "FallbackToLogsOnError|File",
    "core.v1.HTTPGetAction.scheme": "HTTP|HTTPS",
    "core.v1.HostPathVolumeSource.type":
      "|BlockDevice|CharDevice|Directory|DirectoryOrCreate|File|FileOrCreate|Socket",
    "core.v1.ImageVolumeSource.pullPolicy": "Always|IfNotPresent|Never",
    "core.v1.Lifecycle.stopSignal": signals,
    "core.v1.ModifyVolumeStatus.status": "InProgress|Infeasible|Pending",
    "core.v1.NamespaceStatus.phase": "Active|Terminating",
    "core.v1.NodeSelectorRequirement.operator": "DoesNotExist|Exists|Gt|In|Lt|NotIn",
    "core.v1.NodeStatus.phase": "Pending|Running|Terminated",
    "core.v1.PersistentVolumeClaimSpec.accessModes": accessModes,
    "core.v1.PersistentVolumeClaimSpec.volumeMode": "Block|Filesystem",
    "core.v1.PersistentVolumeClaimStatus.accessModes": accessModes,
    "core.v1.PersistentVolumeClaimStatus.allocatedResourceStatuses":
      "ControllerResizeInProgress|ControllerResizeInfeasible|NodeResizeInProgress|"
      + "NodeResizeInfeasible|NodeResizePending",
    "core.v1.PersistentVolumeClaimStatus.phase": "Bound|Lost|Pending",
    "core.v1.PersistentVolumeSpec.accessModes": accessModes,
    "core.v1.PersistentVolumeSpec.persistentVolumeReclaimPolicy": "Delete|Recycle|Retain",
    "core.v1.PersistentVolumeSpec.volumeMode": "Block|Filesystem",
    "core.v1.PersistentVolumeStatus.phase": "Available|Bound|Failed|Pending|Released",
    "core.v1.PodSecurityContext.fsGroupChangePolicy": "Always|OnRootMismatch",
    "core.v1.PodSecurityContext.supplementalGroupsPolicy": "Merge|Strict",
    "core.v1.PodSpec.dnsPolicy": "ClusterFirst|ClusterFirstWithHostNet|Default|None",
    "core.v1.PodSpec.preemptionPolicy": "Never|PreemptLowerPriority",
    "core.v1.PodSpec.restartPolicy": "Always|Never|OnFailure",
    "core.v1.PodStatus.phase": "Failed|Pending|Running|Succeeded|Unknown",
    "core.v1.PodStatus.qosClass": "BestEffort|Burstable|Guaranteed",
    "core.v1.PortStatus.protocol": "SCTP|TCP|UDP",
    "core.v1.ResourceQuotaSpec.scopes": quotaScopes,
    "core.v1.ScopedResourceSelectorRequirement.operator": "DoesNotExist|Exists|In|NotIn",
    "core.v1.ScopedResourceSelectorRequirement.scopeName": quotaScopes,
    "core.v1.SeccompProfile.type": "Localhost|RuntimeDefault|Unconfined",
    "core.v1.SecurityContext.procMount": "Default|Unmasked",
    "core.v1.ServicePort.protocol": "SCTP|TCP|UDP",
    "core.v1.ServiceSpec.externalTrafficPolicy": "Cluster|Local",
    "core.v1.ServiceSpec.internalTrafficPolicy": "Cluster|Local",
    "core.v1.ServiceSpec.ipFamilies": "|IPv4|IPv6",
    "core.v1.ServiceSpec.ipFamilyPolicy": "PreferDualStack|RequireDualStack|SingleStack",
    "core.v1.ServiceSpec.sessionAffinity": "ClientIP|None",
    "core.v1.ServiceSpec.type": "ClusterIP|ExternalName|LoadBalancer|NodePort",
    "core.v1.Taint.effect": "NoExecute|NoSchedule|PreferNoSchedule",
    "core.v1.Toleration.effect": "NoExecute|NoSchedule|PreferNoSchedule",
    "core.v1.Toleration.operator": "Equal|Exists",
    "core.v1.TopologySpreadConstraint.nodeAffinityPolicy": "Honor|Ignore",
    "core.v1.TopologySpreadConstraint.nodeTaintsPolicy": "Honor|Ignore",
    "core.v1.TopologySpreadConstraint.whenUnsatisfiable": "DoNotSchedule|ScheduleAnyway",
    "core.v1.VolumeMount.mountPropagation": "Bidirectional|HostToContainer|None",
    "discovery.v1.EndpointPort.protocol": "SCTP|TCP|UDP",
    "discovery.v1.EndpointSlice.addressType": "FQDN|IPv4|IPv6",
    "networking.v1.HTTPIngressPath.pathType": "Exact|ImplementationSpecific|Prefix",
    "networking.v1.IngressPortStatus.protocol": "SCTP|TCP|UDP",
    "networking.v1.NetworkPolicyPort.protocol": "SCTP|TCP|UDP",
    "networking.v1.NetworkPolicySpec.policyTypes": "Egress|Ingress",
    "policy.v1.PodDisruptionBudgetSpec.unhealthyPodEvictionPolicy": "AlwaysAllow|IfHealthyBudget",
    "resource.v1.DeviceTaint.effect": "NoExecute|NoSchedule",
    "resource.v1.DeviceToleration.effect": "NoExecute|NoSchedule",
    "resource.v1.DeviceToleration.operator": "Equal|Exists",
    "scheduling.v1.PriorityClass.preemptionPolicy": "Never|PreemptLowerPriority",
    "storage.v1.StorageClass.reclaimPolicy": "Delete|Recycle|Retain",
    "storage.v1.StorageClass.volumeBindingMode": "Immediate|WaitForFirstConsumer",
  ]

  /// Objects of which one member says which of the others is there.
  static let unions: [String: JSONValue] = [
    "core.v1.AppArmorProfile": union("type", ["localhostProfile": "LocalhostProfile"]),
    "core.v1.SeccompProfile": union("type", ["localhostProfile": "LocalhostProfile"]),
    "flowcontrol.v1.LimitResponse": union("type", ["queuing": "Queuing"]),
    "flowcontrol.v1.PriorityLevelConfigurationSpec": union(
      "type", ["exempt": "Exempt", "limited": "Limited"]),
    "flowcontrol.v1.Subject": union(
      "kind", ["group": "Group", "serviceAccount": "ServiceAccount", "user": "User"]),
  ]

  private static func union(_ discriminator: String, _ members: JSONObject) -> JSONValue {
    ["discriminator": .string(discriminator), "fields-to-discriminateBy": .object(members)]
  }
}
