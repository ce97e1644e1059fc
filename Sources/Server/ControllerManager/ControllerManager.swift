import JSONDocument
import KubernetesClient
import KubernetesCore
import Logging

/// The controllers of a cluster, on one set of shared informers.
///
/// Run it on one server at a time (`LeaderElector`). Each controller writes under its own name.
public struct ControllerManager: Sendable {
  public struct Options: Sendable {
    /// PEM of the authority that signs the API servers' certificates; published to every
    /// namespace. Empty: not published.
    public var rootCertificate: String
    /// A node that has not been heard of for this long is of unknown state. Upstream's default.
    public var nodeGracePeriodSeconds: Int64
    public var nodeMonitorMilliseconds: Int64
    /// What certificates of clients and nodes are signed with; nil: none are signed.
    public var clientAuthority: CertificateAuthority?
    /// Makes the token that a Secret is to hold for a service account; nil: none is made.
    public var secretTokens: SecretTokenSigner?
    /// Type-checks a ValidatingAdmissionPolicy; nil: policies get no `status.typeChecking`.
    public var policyTypeChecker: PolicyTypeChecker?
    /// Names out of `ControllerManager.names`; nil: all.
    public var controllers: Set<String>?
    public var workers: Int
    /// The ranges from which nodes get `spec.podCIDRs`; nil if every node brings its own.
    public var podRanges: IPRanges?
    /// Whether Services of type LoadBalancer get the addresses of nodes.
    public var servesLoadBalancers: Bool
    /// Whether the kubelets are the endpoints of the Service `kube-dns`.
    public var servesDNS: Bool = true
    /// Whether the nodes use WireGuard, whose port no load balancer may take.
    public var usesWireGuard: Bool = false
    /// Whether the cluster is a fork: it has one API server and no aggregated APIs.
    public var isFork: Bool = false

    public init(
      rootCertificate: String = "", clientAuthority: CertificateAuthority? = nil,
      secretTokens: SecretTokenSigner? = nil, policyTypeChecker: PolicyTypeChecker? = nil,
      nodeGracePeriodSeconds: Int64 = 50, nodeMonitorMilliseconds: Int64 = 2_000,
      controllers: Set<String>? = nil, workers: Int = 5,
      podRanges: IPRanges? = nil, servesLoadBalancers: Bool = true
    ) {
      self.rootCertificate = rootCertificate
      self.clientAuthority = clientAuthority
      self.secretTokens = secretTokens
      self.policyTypeChecker = policyTypeChecker
      self.nodeGracePeriodSeconds = nodeGracePeriodSeconds
      self.nodeMonitorMilliseconds = nodeMonitorMilliseconds
      self.controllers = controllers
      self.workers = workers
      self.podRanges = podRanges
      self.servesLoadBalancers = servesLoadBalancers
    }
  }

  /// Is given the Secret and the service account.
  public typealias SecretTokenSigner =
    @Sendable (_ secret: JSONValue, _ account: JSONValue) async throws -> String

  /// Returns the `status.typeChecking` of a policy, given all CRDs.
  public typealias PolicyTypeChecker =
    @Sendable (_ policy: JSONValue, _ definitions: [JSONValue]) -> JSONValue?

  /// An authority and its private key, both PEM.
  public struct CertificateAuthority: Sendable {
    public var certificatePEM: String
    public var keyPEM: String

    public init(certificatePEM: String, keyPEM: String) {
      self.certificatePEM = certificatePEM
      self.keyPEM = keyPEM
    }
  }

  /// All there are, with the service account that each acts as.
  static let registry:
    [(
      name: String, user: String,
      make: @Sendable (ControllerContext) -> @Sendable () async -> Void
    )] = [
      ("deployment", "deployment-controller", DeploymentController.make),
      ("replicaset", "replicaset-controller", ReplicaSetController.make),
      (
        "replicationcontroller", "replication-controller",
        ReplicaSetController.makeForReplicationControllers
      ),
      ("daemonset", "daemon-set-controller", DaemonSetController.make),
      ("statefulset", "statefulset-controller", StatefulSetController.make),
      ("job", "job-controller", JobController.make),
      ("ttlafterfinished", "ttl-after-finished-controller", FinishedJobController.make),
      ("cronjob", "cronjob-controller", CronJobController.make),
      (
        "horizontalpodautoscaler", "horizontal-pod-autoscaler",
        HorizontalPodAutoscalerController.make
      ),
      ("disruption", "disruption-controller", DisruptionController.make),
      ("endpoints", "endpoint-controller", EndpointsController.make),
      ("endpointslice", "endpointslice-controller", EndpointSliceController.make),
      (
        "endpointslicemirroring", "endpointslicemirroring-controller",
        EndpointSliceMirroringController.make
      ),
      // Under the name of who else writes EndpointSlices: its rights are what it takes.
      ("clusterdns", "endpointslice-controller", DNSEndpointsController.make),
      ("servicecidr", "service-cidrs-controller", ServiceCIDRController.make),
      ("nodeipam", "node-controller", NodeIPAMController.make),
      ("loadbalancer", "service-controller", LoadBalancerController.make),
      ("namespace", "namespace-controller", NamespaceController.make),
      ("garbagecollector", "generic-garbage-collector", GarbageCollector.make),
      ("nodelifecycle", "node-controller", NodeLifecycleController.make),
      ("ttl", "ttl-controller", SecretLifetimeController.make),
      ("podgc", "pod-garbage-collector", PodGarbageController.make),
      ("serviceaccount", "service-account-controller", ServiceAccountController.make),
      ("serviceaccount-token", "tokens-controller", TokenSecretController.make),
      ("rootca", "root-ca-cert-publisher", RootCertificateController.make),
      ("resourcequota", "resourcequota-controller", ResourceQuotaController.make),
      (
        "clusterroleaggregation", "clusterrole-aggregation-controller",
        ClusterRoleAggregationController.make
      ),
      (
        "policystatus", "validatingadmissionpolicy-status-controller", PolicyStatusController.make
      ),
      ("storageprotection", "pvc-protection-controller", StorageProtectionController.make),
      ("podgroupprotection", "podgroup-protection-controller", PodGroupProtectionController.make),
      ("persistentvolume-binder", "persistent-volume-binder", PersistentVolumeController.make),
      ("attachdetach", "attachdetach-controller", AttachDetachController.make),
      ("volume-expand", "expand-controller", VolumeExpansionController.make),
      ("local-path", "persistent-volume-binder", LocalPathController.make),
      ("ephemeral-volume", "ephemeral-volume-controller", EphemeralVolumeController.make),
      ("resourceclaim", "resource-claim-controller", ResourceClaimController.make),
      ("devicetaint", "device-taint-eviction-controller", DeviceTaintController.make),
      // What aggregates roles may grant what this one's role says.
      ("resourcemetrics", "clusterrole-aggregation-controller", ResourceMetricsController.make),
      ("certificate", "certificate-controller", CertificateController.make),
      ("bootstraptoken", "token-cleaner", BootstrapTokenController.make),
      ("bootstrapsigner", "bootstrap-signer", ClusterInfoSigner.make),
    ]

  public static var names: [String] { registry.map(\.name) }

  /// Under which names controllers report events, where that is not the one of their service account.
  private static let reporters = [
    "daemon-set-controller": "daemonset-controller",
    "disruption-controller": "controllermanager",
    "endpointslice-controller": "endpoint-slice-controller",
    "endpointslicemirroring-controller": "endpoint-slice-mirroring-controller",
    "ephemeral-volume-controller": "ephemeral_volume",
    "expand-controller": "volume_expand",
    "generic-garbage-collector": "garbage-collector-controller",
    "persistent-volume-binder": "persistentvolume-controller",
    "resource-claim-controller": "resource_claim",
    "service-cidrs-controller": "service-cidr-controller",
  ]

  private let clients: @Sendable (String) -> any KubernetesClient
  private let options: Options

  /// `clients` gives a client that acts as the named user, e.g.
  /// `system:serviceaccount:kube-system:deployment-controller`.
  public init(
    clients: @escaping @Sendable (String) -> any KubernetesClient, options: Options = Options()
  ) {
    let unknown = (options.controllers ?? []).subtracting(Self.names)
    precondition(unknown.isEmpty, "no such controllers: \(unknown.sorted())")
    self.clients = clients
    self.options = options
  }

  /// All controllers through one client, e.g. with a kubeconfig of an administrator.
  public init(client: any KubernetesClient, options: Options = Options()) {
    self.init(clients: { _ in client }, options: options)
  }

  /// Runs until the task is cancelled.
  ///
  /// - Parameter shared: Informers with a `LeaderTerm`. Until it leads, only their handlers run.
  public func run(informers shared: SharedInformers? = nil) async throws {
    let informers = shared ?? SharedInformers(client: clients("system:kube-controller-manager"))
    var runs: [@Sendable () async -> Void] = []
    for entry in Self.registry where options.controllers?.contains(entry.name) ?? true {
      let client = clients("system:serviceaccount:kube-system:\(entry.user)")
      let recorder = EventRecorder(
        client: client, component: Self.reporters[entry.user] ?? entry.user)
      let context = ControllerContext(
        name: entry.name, client: client, informers: informers, recorder: recorder,
        options: options)
      runs.append(StandbyQueues.creating { entry.make(context) })
      runs.append {
        // The previous leader has reported what this server saw on standby.
        recorder.discard(olderThanSeconds: 2)
        await recorder.run()
      }
    }
    informers.boundStandbyState()
    let all = runs
    try await withThrowingTaskGroup(of: Void.self) { group in
      group.addTask { await informers.run() }
      try await informers.waitForLeadership()
      for run in all { group.addTask { await run() } }
      try await group.waitForAll()
    }
  }
}

/// What every controller is made of.
struct ControllerContext: Sendable {
  let name: String
  let client: any KubernetesClient
  let informers: SharedInformers
  let recorder: EventRecorder
  let options: ControllerManager.Options
  var logger: Logger { Logger(label: "taffrail.controller.\(name)") }
}
