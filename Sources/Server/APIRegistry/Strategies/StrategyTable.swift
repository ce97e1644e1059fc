import KubernetesCore
import KubernetesRules

/// The strategy of each resource.
enum StrategyTable {
  /// Returns the strategy for an operation, which looks it up once.
  static func strategy(for info: ResourceInfo) -> any ResourceStrategy {
    info.custom == nil ? builtIn[info.groupResource] ?? standard : custom
  }

  static func strategy(forBuiltIn resource: GroupVersionResource) -> any ResourceStrategy {
    builtIn[resource.description] ?? standard
  }

  private static let standard: any ResourceStrategy = BasicStrategy()
  private static let custom: any ResourceStrategy = CustomResourceStrategy()

  /// The fields of a PodGroup and its template behind the gates TopologyAwareWorkloadScheduling,
  /// DRAWorkloadResourceClaims and WorkloadAwarePreemption.
  private static let disabledGroupFields: [String] = [
    "schedulingConstraints", "resourceClaims", "disruptionMode", "priorityClassName", "priority",
  ]

  /// The strategies of built-in resources, by `ResourceInfo.groupResource`.
  static let builtIn: [String: any ResourceStrategy] = [
    "componentstatuses": BasicStrategy(
      deprecationWarning: "v1 ComponentStatus is deprecated in v1.19+"),
    "endpoints": BasicStrategy(
      .createsOnUpdate,
      deprecationWarning:
        "v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice"),
    "events": EventStrategy(),
    "limitranges": LimitRangeStrategy(),
    "namespaces": NamespaceStrategy(),
    "nodes": NodeStrategy(),
    "persistentvolumeclaims": PersistentVolumeClaimStrategy(),
    "persistentvolumes": PersistentVolumeStrategy(),
    "pods": PodStrategy(),
    "podtemplates": PodTemplateStrategy(),
    "replicationcontrollers": ReplicationControllerStrategy(),
    "resourcequotas": ResourceQuotaStrategy(),
    "secrets": SecretStrategy(),
    "serviceaccounts": ServiceAccountStrategy(),
    "services": ServiceStrategy(),

    "daemonsets.apps": DaemonSetStrategy(),
    "deployments.apps": DeploymentStrategy(),
    "replicasets.apps": ReplicaSetStrategy(),
    "statefulsets.apps": StatefulSetStrategy(),
    "cronjobs.batch": CronJobStrategy(),
    "jobs.batch": JobStrategy(),
    "horizontalpodautoscalers.autoscaling": HorizontalPodAutoscalerStrategy(),
    "poddisruptionbudgets.policy": BasicStrategy([.tracksGeneration, .requiresResourceVersion]),

    "events.events.k8s.io": EventStrategy(),
    "leases.coordination.k8s.io": LeaseStrategy(),
    "priorityclasses.scheduling.k8s.io": PriorityClassStrategy(),
    "podgroups.scheduling.k8s.io": BasicStrategy(
      .tracksGeneration,
      disabledFields: disabledGroupFields.map { ["spec", $0] } + [
        ["status", "resourceClaimStatuses"]
      ]),
    "workloads.scheduling.k8s.io": BasicStrategy(
      disabledFields: disabledGroupFields.map { ["spec", "podGroupTemplates", "*", $0] }),
    "runtimeclasses.node.k8s.io": RuntimeClassStrategy(),

    "endpointslices.discovery.k8s.io": EndpointSliceStrategy(),
    "ingressclasses.networking.k8s.io": BasicStrategy(.tracksGeneration),
    "ingresses.networking.k8s.io": IngressStrategy(),
    "networkpolicies.networking.k8s.io": NetworkPolicyStrategy(),
    "servicecidrs.networking.k8s.io": BasicStrategy(
      .keepsStatusOnCreate,
      subresources: [
        "": .wholeObject, "status": .status(preserving: Subresource.userMetadataAndDeletion),
      ]),

    "csidrivers.storage.k8s.io": CSIDriverStrategy(),
    "csinodes.storage.k8s.io": BasicStrategy(
      .requiresResourceVersion, nullableLists: [["spec", "drivers"]]),
    "csistoragecapacities.storage.k8s.io": BasicStrategy(.requiresResourceVersion),
    "storageclasses.storage.k8s.io": StorageClassStrategy(),
    "volumeattachments.storage.k8s.io": VolumeAttachmentStrategy(),

    "deviceclasses.resource.k8s.io": BasicStrategy(.tracksGeneration),
    "resourceclaims.resource.k8s.io": ResourceClaimStrategy(),
    "resourceclaimtemplates.resource.k8s.io": ResourceClaimTemplateStrategy(),
    "resourceslices.resource.k8s.io": ResourceSliceStrategy(),

    "certificatesigningrequests.certificates.k8s.io": CertificateSigningRequestStrategy(),
    "clusterrolebindings.rbac.authorization.k8s.io": RoleBindingStrategy(),
    "clusterroles.rbac.authorization.k8s.io": RoleStrategy(),
    "rolebindings.rbac.authorization.k8s.io": RoleBindingStrategy(),
    "roles.rbac.authorization.k8s.io": RoleStrategy(),

    "mutatingadmissionpolicies.admissionregistration.k8s.io": AdmissionPolicyStrategy(),
    "mutatingadmissionpolicybindings.admissionregistration.k8s.io": AdmissionPolicyStrategy(),
    "mutatingwebhookconfigurations.admissionregistration.k8s.io": BasicStrategy(
      [.tracksGeneration, .requiresResourceVersion]),
    "validatingadmissionpolicies.admissionregistration.k8s.io": AdmissionPolicyStrategy(),
    "validatingadmissionpolicybindings.admissionregistration.k8s.io": AdmissionPolicyStrategy(),
    "validatingwebhookconfigurations.admissionregistration.k8s.io": BasicStrategy(
      [.tracksGeneration, .requiresResourceVersion]),

    "apiservices.apiregistration.k8s.io": APIServiceStrategy(),
    "customresourcedefinitions.apiextensions.k8s.io": CustomResourceDefinitionStrategy(),
    "flowschemas.flowcontrol.apiserver.k8s.io": BasicStrategy(
      .tracksGeneration, subresources: ["status": .status(preserving: Subresource.allMetadata)]),
    "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io": BasicStrategy(
      .tracksGeneration, subresources: ["status": .status(preserving: Subresource.allMetadata)]),
  ]
}
