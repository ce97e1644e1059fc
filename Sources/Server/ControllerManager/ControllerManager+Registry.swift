import KubernetesCore

extension ControllerManager {
  public static var names: [String] { registry.map(\.name) }

  /// The `name` labels of the work queue metrics, by controller.
  public static var queueNames: [String: String] {
    registry.reduce(into: [:]) { $0[$1.name] = $1.queue }
  }

  /// The inputs of `ServedResources`.
  private static let discovery: [GroupVersionResource] = [
    ServedDefinition.definitions, ServedResources.apiServices,
  ]

  /// All controllers, in the order of their creation. The garbage collector shares the informers of
  /// those before it.
  package static let registry: [ControllerDescriptor] = [
    ControllerDescriptor(
      "deployment", user: "deployment-controller", requires: [.replicaSets, .pods],
      tolerates: [.deployments], fork: .runs, make: DeploymentController.make),
    ControllerDescriptor(
      "replicaset", user: "replicaset-controller", requires: [.pods], tolerates: [.replicaSets],
      fork: .retriesPods(of: .replicaSets), make: ReplicaSetController.make),
    ControllerDescriptor(
      "replicationcontroller", user: "replication-controller", queue: "replicationmanager",
      requires: [.pods], tolerates: [.replicationControllers],
      fork: .retriesPods(of: .replicationControllers),
      make: ReplicaSetController.makeForReplicationControllers),
    ControllerDescriptor(
      "daemonset", user: "daemon-set-controller", reporter: "daemonset-controller",
      requires: [.pods, .nodes, .controllerRevisions], tolerates: [.daemonSets],
      fork: .retriesPods(of: .daemonSets), make: DaemonSetController.make),
    ControllerDescriptor(
      "statefulset", user: "statefulset-controller",
      requires: [.pods, .persistentVolumeClaims, .controllerRevisions], tolerates: [.statefulSets],
      fork: .retriesPods(of: .statefulSets), make: StatefulSetController.make),
    ControllerDescriptor(
      "job", user: "job-controller", requires: [.pods], tolerates: [.jobs, .workloads, .podGroups],
      fork: .retriesPods(of: .jobs), make: JobController.make),
    // A fork's Jobs end at once, so with a TTL of 0 a client would never see its Job complete.
    ControllerDescriptor(
      "ttlafterfinished", user: "ttl-after-finished-controller", queue: "ttl_jobs_to_delete",
      requires: [], tolerates: [.jobs], fork: .omitted, make: FinishedJobController.make),
    ControllerDescriptor(
      "cronjob", user: "cronjob-controller", requires: [.jobs], tolerates: [.cronJobs], fork: .runs,
      make: CronJobController.make),
    ControllerDescriptor(
      "horizontalpodautoscaler", user: "horizontal-pod-autoscaler", requires: [],
      tolerates: [.horizontalPodAutoscalers, .pods], fork: .runs,
      make: HorizontalPodAutoscalerController.make),
    ControllerDescriptor(
      "disruption", user: "disruption-controller", reporter: "controllermanager", requires: [.pods],
      tolerates: [
        .podDisruptionBudgets, .deployments, .replicaSets, .statefulSets, .replicationControllers,
      ], fork: .runs, make: DisruptionController.make),
    ControllerDescriptor(
      "endpoints", user: "endpoint-controller", queue: "endpoint",
      requires: [.pods, .services, .endpoints], tolerates: [], fork: .runs,
      make: EndpointsController.make),
    ControllerDescriptor(
      "endpointslice", user: "endpointslice-controller", reporter: "endpoint-slice-controller",
      queue: "endpoint_slice", requires: [.pods, .services, .endpointSlices], tolerates: [.nodes],
      fork: .runs, make: EndpointSliceController.make),
    ControllerDescriptor(
      "endpointslicemirroring", user: "endpointslicemirroring-controller",
      reporter: "endpoint-slice-mirroring-controller", queue: "endpoint_slice_mirroring",
      requires: [.services, .endpoints, .endpointSlices], tolerates: [], fork: .runs,
      make: EndpointSliceMirroringController.make),
    // Shares the account that may write EndpointSlices.
    ControllerDescriptor(
      "clusterdns", user: "endpointslice-controller", reporter: "endpoint-slice-controller",
      requires: [.nodes, .services, .endpointSlices], tolerates: [], fork: .runs,
      make: DNSEndpointsController.make),
    ControllerDescriptor(
      "servicecidr", user: "service-cidrs-controller", reporter: "service-cidr-controller",
      queue: "ipaddresses", requires: [],
      tolerates: [ServiceCIDRController.ranges, ServiceCIDRController.addresses], fork: .runs,
      make: ServiceCIDRController.make),
    ControllerDescriptor(
      "nodeipam", user: "node-controller", queue: "cidrallocator_node", requires: [],
      tolerates: [.nodes], fork: .runs, make: NodeIPAMController.make),
    ControllerDescriptor(
      "loadbalancer", user: "service-controller", queue: "service", requires: [.nodes],
      tolerates: [.services, .endpointSlices, .pods], fork: .runs, make: LoadBalancerController.make
    ),
    ControllerDescriptor(
      "namespace", user: "namespace-controller", requires: [],
      tolerates: [.namespaces] + discovery + NamespaceController.contents.map(\.gvr), fork: .runs,
      make: NamespaceController.make),
    ControllerDescriptor(
      "garbagecollector", user: "generic-garbage-collector",
      reporter: "garbage-collector-controller", queue: "garbage_collector_attempt_to_delete",
      requires: [], tolerates: [.leases] + discovery + GarbageCollector.resources.map(\.gvr),
      fork: .runs, make: GarbageCollector.make),
    ControllerDescriptor(
      "nodelifecycle", user: "node-controller", queue: "node_lifecycle_controller", requires: [],
      tolerates: [.nodes, .pods, .leases], fork: .runs, make: NodeLifecycleController.make),
    ControllerDescriptor(
      "ttl", user: "ttl-controller", queue: "ttlcontroller", requires: [], tolerates: [.nodes],
      fork: .runs, make: SecretLifetimeController.make),
    // A fork's simulated nodes do its work.
    ControllerDescriptor(
      "podgc", user: "pod-garbage-collector", requires: [.nodes], tolerates: [.pods],
      fork: .omitted, make: PodGarbageController.make),
    ControllerDescriptor(
      "serviceaccount", user: "service-account-controller", requires: [.serviceAccounts],
      tolerates: [.namespaces], fork: .runs, make: ServiceAccountController.make),
    ControllerDescriptor(
      "serviceaccount-token", user: "tokens-controller", queue: "serviceaccount_tokens_service",
      requires: [.serviceAccounts, .secrets], tolerates: [], fork: .runs,
      make: TokenSecretController.make),
    ControllerDescriptor(
      "rootca", user: "root-ca-cert-publisher", queue: "root_ca_cert_publisher",
      requires: [.configMaps], tolerates: [.namespaces], fork: .runs,
      make: RootCertificateController.make),
    ControllerDescriptor(
      "resourcequota", user: "resourcequota-controller", queue: "resourcequota_primary",
      requires: [.pods],
      tolerates: [
        ResourceQuotaController.quotas, ServedDefinition.definitions, .deviceClasses, .services,
        .persistentVolumeClaims, .resourceClaims,
      ], fork: .runs, make: ResourceQuotaController.make),
    ControllerDescriptor(
      "clusterroleaggregation", user: "clusterrole-aggregation-controller",
      queue: "ClusterRoleAggregator", requires: [],
      tolerates: [ClusterRoleAggregationController.clusterRoles], fork: .runs,
      make: ClusterRoleAggregationController.make),
    ControllerDescriptor(
      "policystatus", user: "validatingadmissionpolicy-status-controller", requires: [],
      tolerates: [PolicyStatusController.policies, ServedDefinition.definitions], fork: .runs,
      make: PolicyStatusController.make),
    ControllerDescriptor(
      "storageprotection", user: "pvc-protection-controller", queue: "pvcprotection",
      requires: [.pods],
      tolerates: [
        .persistentVolumeClaims, .persistentVolumes, StorageProtectionController.classes,
      ], fork: .runs, make: StorageProtectionController.make),
    ControllerDescriptor(
      "podgroupprotection", user: "podgroup-protection-controller", requires: [],
      tolerates: [.podGroups, .pods], fork: .runs, make: PodGroupProtectionController.make),
    ControllerDescriptor(
      "persistentvolume-binder", user: "persistent-volume-binder",
      reporter: "persistentvolume-controller", queue: "claims",
      requires: [.persistentVolumes, .persistentVolumeClaims], tolerates: [.storageClasses, .pods],
      fork: .runs, make: PersistentVolumeController.make),
    ControllerDescriptor(
      "attachdetach", user: "attachdetach-controller",
      requires: [
        .pods, .nodes, .persistentVolumeClaims, .persistentVolumes, .csiDrivers, .volumeAttachments,
      ], tolerates: [], fork: .omitted, make: AttachDetachController.make),
    ControllerDescriptor(
      "volume-expand", user: "expand-controller", reporter: "volume_expand", queue: "volume_expand",
      requires: [], tolerates: [.persistentVolumeClaims, .persistentVolumes], fork: .runs,
      make: VolumeExpansionController.make),
    ControllerDescriptor(
      "local-path", user: "persistent-volume-binder", reporter: "persistentvolume-controller",
      requires: [.persistentVolumes, .persistentVolumeClaims, .nodes],
      tolerates: [.deployments, .storageClasses],
      fork: .runs, make: LocalPathController.make),
    ControllerDescriptor(
      "ephemeral-volume", user: "ephemeral-volume-controller", reporter: "ephemeral_volume",
      queue: "ephemeral_volume", requires: [.persistentVolumeClaims], tolerates: [.pods],
      fork: .runs, make: EphemeralVolumeController.make),
    ControllerDescriptor(
      "resourceclaim", user: "resource-claim-controller", reporter: "resource_claim",
      queue: "resource_claim", requires: [],
      tolerates: [.pods, .resourceClaims, .resourceClaimTemplates], fork: .runs,
      make: ResourceClaimController.make),
    ControllerDescriptor(
      "trafficreport", user: "traffic-report-controller",
      requires: [.nodes] + TrafficWorkload.resources.values.sorted { $0.resource < $1.resource },
      tolerates: [.trafficReports], fork: .omitted, make: TrafficReportController.make),
    ControllerDescriptor(
      "devicetaint", user: "device-taint-eviction-controller", requires: [],
      tolerates: [.pods, .resourceClaims, .resourceSlices], fork: .runs,
      make: DeviceTaintController.make),
    // Shares the account that may grant any permission.
    ControllerDescriptor(
      "resourcemetrics", user: "clusterrole-aggregation-controller", requires: [],
      tolerates: [ServedResources.apiServices], fork: .omitted, make: ResourceMetricsController.make
    ),
    ControllerDescriptor(
      "certificate", user: "certificate-controller", requires: [],
      tolerates: [CertificateController.requests], fork: .omitted, make: CertificateController.make),
    ControllerDescriptor(
      "bootstraptoken", user: "token-cleaner", requires: [], tolerates: [.secrets], fork: .omitted,
      make: BootstrapTokenController.make),
    ControllerDescriptor(
      "bootstrapsigner", user: "bootstrap-signer", queue: "bootstrap_signer_queue",
      requires: [.secrets], tolerates: [.configMaps], fork: .omitted, make: ClusterInfoSigner.make),
  ]
}
