import Admission
import ClusterConfiguration
import HTTPServing
import Keyspace
import KubernetesCore

/// The settings of an API server. Certificate files are reloaded when they change.
public struct APIServerConfiguration: Sendable {
  public struct Address: Sendable, Hashable, CustomStringConvertible {
    public var host: String
    /// 0 picks a free one.
    public var port: Int

    public init(host: String, port: Int) {
      self.host = host
      self.port = port
    }

    public var description: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
    /// `https://127.0.0.1:6443`
    public var url: String { "https://\(self)" }
  }

  public var addresses: [Address]
  /// Further addresses, which are served whenever the host has them.
  public var floatingAddresses: [Address] = []
  /// Whether pods are reached through their kubelets, because the host has no routes to them.
  public var tunnelsToPods: Bool = false
  /// Whether a third-party CNI plugin assigns pod addresses, perhaps outside the nodes' ranges.
  public var hasExternalPodNetwork: Bool = false
  /// The address under which clients inside the cluster reach this server, for the endpoints of
  /// the `kubernetes` Service; empty leaves that Service without this server.
  public var advertiseAddress: String
  /// The port that goes with it; 0 stands for the bound one.
  public var advertisePort: Int
  /// PEM files.
  public var certificatePath: String
  public var keyPath: String
  /// Signs the client certificates that count; empty: none does.
  public var clientCAPath: String
  /// The keys of service account tokens; who wants a token waits some seconds for a file that is not there
  /// yet.
  public var serviceAccountKeyPath: String
  /// The accepted issuers, which are also the server's audiences. The first one issues tokens.
  public var serviceAccountIssuers: [String]
  /// One range of cluster IPs, or one of each family separated by a comma.
  public var serviceRange: String
  public var nodePorts: ClosedRange<Int>
  /// Ports that no Service gets, even if they are in `nodePorts`.
  public var reservedNodePorts: Set<Int> = []
  public var kubeletClientCertificatePath: String
  public var kubeletClientKeyPath: String
  public var kubeletCAPath: String
  /// What this server shows to aggregated APIs; PEM files, empty for none.
  public var frontProxyCertificatePath = ""
  public var frontProxyKeyPath = ""
  /// The name in that certificate.
  public var frontProxyName = "front-proxy-client"
  /// Signs it, for aggregated APIs to know.
  public var frontProxyCAPath = ""
  /// Whether the server serves `metrics.k8s.io` itself while no APIService registers that group.
  public var servesResourceMetrics: Bool = false
  /// Whether the server creates the Service `kube-dns`, which kube-apiserver does not.
  public var createsDNSService: Bool = true
  /// Whether the server deletes an unmodified built-in `kube-dns`, so that an add-on can create it.
  public var removesDNSService: Bool = false
  /// False if the kubelets leave NetworkPolicies to an add-on.
  public var nodesEnforceNetworkPolicies: Bool = true
  public var nodeInventory: NodeInventory = NodeInventory()
  /// Whether the certificates of nodes must be those of the current enrollments of their hosts.
  public var checksEnrollments: Bool = false
  /// Receives the failures of background tasks.
  public var health: ServerHealth = ServerHealth()
  /// See `RegistryConfiguration.quota`.
  public var quota: (@Sendable (Transaction) async -> String?)?
  public var disabledAdmissionPlugins: Set<String>
  /// The `tolerationSeconds` that DefaultTolerationSeconds gives a pod for a node that is not ready.
  public var defaultNotReadyTolerationSeconds: Int64 = 300
  /// The `tolerationSeconds` that DefaultTolerationSeconds gives a pod for an unreachable node.
  public var defaultUnreachableTolerationSeconds: Int64 = 300
  /// The defaults and exemptions of the PodSecurity plugin.
  public var podSecurity: PodSecuritySettings = PodSecuritySettings()
  /// Plugins that run before the built-in ones in each phase.
  package var additionalAdmissionPlugins: [any AdmissionStage] = []
  public var allowPrivileged: Bool
  public var anonymousAuth: Bool
  public var accessFiles: AccessFiles = AccessFiles()
  /// Reads and writes in flight; watches do not count.
  public var maximumRequestsInFlight: Int
  public var maximumMutatingInFlight: Int
  /// How long an event of the cluster is kept after it was last written.
  public var eventSeconds: Int64 = 3600
  /// How long a request waits for its turn before it is answered with 429.
  public var maximumQueueMilliseconds: UInt64 = 10_000
  public var limits = HTTPLimits()
  /// The number of event loops; nil for one per available core.
  public var threads: Int?
  var eventLoopCount: Int {
    threads ?? min(AvailableCores.current ?? 2, ServerSettings.apiThreadRange.upperBound)
  }
  /// Set to serve a copy of a stored state, cut off from the cluster.
  public var offline: OfflineMode?

  public init(
    addresses: [Address], certificatePath: String, keyPath: String, clientCAPath: String,
    serviceAccountKeyPath: String,
    serviceAccountIssuer: String = ServerSettings.defaultServiceAccountIssuer,
    advertiseAddress: String = "", advertisePort: Int = 0, serviceRange: String = "10.96.0.0/16",
    nodePorts: ClosedRange<Int> = 30000...32767, kubeletClientCertificatePath: String = "",
    kubeletClientKeyPath: String = "", kubeletCAPath: String = "",
    disabledAdmissionPlugins: Set<String> = [], allowPrivileged: Bool = true,
    anonymousAuth: Bool = false, maximumRequestsInFlight: Int = 400,
    maximumMutatingInFlight: Int = 200
  ) {
    self.addresses = addresses
    self.advertiseAddress = advertiseAddress
    self.advertisePort = advertisePort
    self.certificatePath = certificatePath
    self.keyPath = keyPath
    self.clientCAPath = clientCAPath
    self.serviceAccountKeyPath = serviceAccountKeyPath
    serviceAccountIssuers = [serviceAccountIssuer]
    self.serviceRange = serviceRange
    self.nodePorts = nodePorts
    self.kubeletClientCertificatePath = kubeletClientCertificatePath
    self.kubeletClientKeyPath = kubeletClientKeyPath
    self.kubeletCAPath = kubeletCAPath
    self.disabledAdmissionPlugins = disabledAdmissionPlugins
    self.allowPrivileged = allowPrivileged
    self.anonymousAuth = anonymousAuth
    self.maximumRequestsInFlight = maximumRequestsInFlight
    self.maximumMutatingInFlight = maximumMutatingInFlight
  }
}

extension RegistryConfiguration {
  /// - Throws: where the range of Services' addresses is none.
  init(_ configuration: APIServerConfiguration, nodeClaims: NodeClaimCheck? = nil) throws {
    guard let ranges = IPRanges(serviceRanges: configuration.serviceRange) else {
      throw APIServerError.configuration(
        "the service range \"\(configuration.serviceRange)\" must be an IPv4 CIDR such as "
          + "10.96.0.0/16 with a prefix from 8 to 30, an IPv6 CIDR such as fd00:10:96::/112 with "
          + "a prefix from 8 to 126, or one of each separated by a comma")
    }
    self.init(
      serviceRanges: ranges, nodePorts: configuration.nodePorts,
      admission: configuration.admissionChain(nodeClaims: nodeClaims),
      allowPrivileged: configuration.allowPrivileged)
    reservedNodePorts = configuration.reservedNodePorts
    quota = configuration.quota
    keepsUnknownFields = configuration.offline?.keepsUnknownFields == true
  }
}
