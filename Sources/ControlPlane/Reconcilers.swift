import APIServer
import ClusterConfiguration
import ControllerManager
import KubernetesClient
import KubernetesCore
import KubernetesRules
import Logging
import Scheduler

/// The controllers and the scheduler of one server. Each of the two works on one server at a
/// time: on the one that holds its Lease in kube-system.
public struct Reconcilers: Sendable {
  var api: APIServer
  /// Distinguishes servers in the Leases.
  var identity: String
  /// PEM, published to every namespace so that pods can trust the API.
  var rootCertificate: String
  /// Signs what nodes and other clients ask for; nil: nothing is signed.
  var clientAuthority: ControllerManager.CertificateAuthority?
  /// If empty, the server does not compete for the controller manager's Lease.
  var controllers: Set<String>
  var runsScheduler: Bool
  var nodeGracePeriodSeconds: Int
  var servesLoadBalancers: Bool
  /// The range from which nodes get their pod ranges; nil if each node brings its own.
  var podRange: IPRange?
  var logger: Logger

  public init(
    api: APIServer, identity: String, rootCertificate: String,
    clientAuthority: ControllerManager.CertificateAuthority? = nil, settings: ServerSettings,
    podRange: IPRange? = nil, logger: Logger
  ) {
    self.api = api
    self.identity = identity
    self.rootCertificate = rootCertificate
    self.clientAuthority = clientAuthority
    controllers = settings.enabledReconcilers.subtracting([ServerSettings.scheduler])
    runsScheduler = settings.enabledReconcilers.contains(ServerSettings.scheduler)
    nodeGracePeriodSeconds = settings.nodeGracePeriodSeconds
    servesLoadBalancers = settings.loadBalancer
    self.podRange = podRange
    self.logger = logger
  }

  /// Runs until cancelled. A reconciler that fails is started again after a moment.
  public func run() async {
    await withTaskGroup(of: Void.self) { group in
      if !controllers.isEmpty {
        group.addTask { await runControllers() }
      }
      guard runsScheduler else { return }
      group.addTask {
        await lead("kube-scheduler") {
          try await Scheduler(
            client: client(user: "system:kube-scheduler", agent: "kube-scheduler"),
            options: .init(identity: identity)
          ).run()
        }
      }
    }
  }

  private func runControllers() async {
    await lead("kube-controller-manager") {
      try await ControllerManager(
        clients: { client(user: $0, agent: "kube-controller-manager") },
        options: .init(
          rootCertificate: rootCertificate, clientAuthority: clientAuthority,
          secretTokens: { try await api.token(heldBy: $0, for: $1) },
          policyTypeChecker: { PolicyTypeCheck(definitions: $1).result(of: $0) },
          nodeGracePeriodSeconds: Int64(nodeGracePeriodSeconds), controllers: controllers,
          podRange: podRange, servesLoadBalancers: servesLoadBalancers)
      ).run()
    }
  }

  private func client(user: String, agent: String) -> any KubernetesClient {
    InProcessClient(api: api, user: user, agent: agent, logger: logger)
  }

  private func lead(_ name: String, body: @escaping @Sendable () async throws -> Void) async {
    let elector = LeaderElector(
      client: client(user: "system:\(name)", agent: name), name: name, identity: identity)
    while !Task.isCancelled {
      do {
        try await elector.run(lead: body)
      } catch {
        if Task.isCancelled { return }
        logger.error("\(name) exited: \(error); restarting it")
        try? await Task.sleep(for: .seconds(1))
      }
    }
  }
}
