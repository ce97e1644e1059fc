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
    /// Whether the nodes run the built-in service proxy.
    public var usesServiceProxy: Bool = true
    /// Whether the cluster is a fork: it has one API server and no aggregated APIs.
    public var isFork: Bool = false
    /// Whether to act as upstream's controllers do where Taffrail's differ, in a fork of their cluster.
    public var imitatesUpstream: Bool = false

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
      let recorder = EventRecorder(client: client, component: entry.reporter)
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
