import APIServer
import ClusterConfiguration
import ComponentHealth
import ControllerManager
import KubernetesClient
import KubernetesCore
import KubernetesRules
import Logging
import MetricFamilies
import Scheduler

/// The controllers and the scheduler of one server. Each of the two works on one server at a
/// time: on the one that holds its Lease in kube-system. On the others it is a warm standby.
public struct Reconcilers: Sendable {
  private typealias Component = @Sendable (LeaderTerm) async throws -> Void

  private static let controllerManager: String = "kube-controller-manager"
  private static let scheduler: String = "kube-scheduler"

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
  var settings: ServerSettings
  /// The ranges from which nodes get their pod ranges; nil if each node brings its own.
  var podRanges: IPRanges?
  var logger: Logger
  /// Nil if the server has no Raft peers; a dead holder's Lease must then expire.
  var deaths: ServerDeaths?

  public init(
    api: APIServer, identity: String, rootCertificate: String,
    clientAuthority: ControllerManager.CertificateAuthority? = nil, settings: ServerSettings,
    podRanges: IPRanges? = nil, logger: Logger
  ) {
    self.api = api
    self.identity = identity
    self.rootCertificate = rootCertificate
    self.clientAuthority = clientAuthority
    controllers = settings.enabledReconcilers.subtracting([ServerSettings.scheduler])
    runsScheduler = settings.enabledReconcilers.contains(ServerSettings.scheduler)
    nodeGracePeriodSeconds = settings.nodeGracePeriodSeconds
    self.settings = settings
    self.podRanges = podRanges
    self.logger = logger
  }

  /// Runs until cancelled. A reconciler that fails is started again after a moment.
  public func run() async {
    let cache = InformerCache()
    var components: [(elector: LeaderElector, run: Component)] = []
    if !controllers.isEmpty {
      let run = measured(Self.controllerManager, queueNames: ControllerManager.queueNames) {
        try await runControllers($0, cache)
      }
      components.append((elector(Self.controllerManager), run))
    }
    if runsScheduler {
      let metrics = SchedulerMetrics()
      let run = measured(Self.scheduler, adding: { metrics.families }) {
        try await runScheduler($0, cache, metrics)
      }
      components.append((elector(Self.scheduler), run))
    }
    guard !components.isEmpty else { return }
    let electors = components.map(\.elector)
    let changes = api.observeLeaderChanges { for elector in electors { elector.wake() } }
    defer { changes.stop() }
    deaths?.observe { identity in
      for elector in electors { elector.reportDeath(of: identity) }
    }
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await cache.run() }
      for component in components { group.addTask { await component.elector.run(component.run) } }
    }
  }

  /// Serves the metrics of a component's leadership and work queues under the name of its Lease.
  private func measured(
    _ lease: String, queueNames: [String: String] = [:],
    adding own: @escaping @Sendable () -> [MetricFamily] = { [] }, run: @escaping Component
  ) -> Component {
    let (leader, queues) = (LeaderMetrics(lease: lease), WorkQueueMetrics(names: queueNames))
    api.serveMetrics(of: lease) { [leader.family] + queues.families + own() }
    return { term in
      leader.follow(term)
      do { try await queues.collecting { try await run(term) } } catch where !Task.isCancelled {
        let failure = ComponentFailure(
          cause: "\(lease) keeps exiting: \(error)", remedy: "see the server's log")
        api.health.set(failure, of: .controllers, source: lease, timing: .recurring)
        throw error
      }
    }
  }

  private func runControllers(_ term: LeaderTerm, _ cache: InformerCache) async throws {
    let lease = Self.controllerManager
    var options = ControllerManager.Options(
      rootCertificate: rootCertificate, clientAuthority: clientAuthority,
      secretTokens: { try await api.token(heldBy: $0, for: $1) },
      policyTypeChecker: { PolicyTypeCheck(definitions: $1).result(of: $0) },
      nodeGracePeriodSeconds: Int64(nodeGracePeriodSeconds), controllers: controllers,
      podRanges: podRanges)
    options.applyNetwork(settings)
    try await ControllerManager(
      clients: { client(user: $0, agent: lease).fenced(by: term, of: lease) }, options: options
    ).run(informers: SharedInformers(client: client(of: lease), cache: cache, term: term))
  }

  private func runScheduler(
    _ term: LeaderTerm, _ cache: InformerCache, _ metrics: SchedulerMetrics
  ) async throws {
    let client = client(of: Self.scheduler)
    try await Scheduler(
      client: client.fenced(by: term, of: Self.scheduler), options: .init(identity: identity),
      metrics: metrics
    ).run(informers: SharedInformers(client: client, cache: cache, term: term))
  }

  private func client(user: String, agent: String) -> InProcessClient {
    InProcessClient(api: api, user: user, agent: agent, logger: logger)
  }

  private func client(of component: String) -> InProcessClient {
    client(user: "system:\(component)", agent: component)
  }

  private func elector(_ lease: String) -> LeaderElector {
    // The component's own role may update no other Lease than the one that it competes for.
    let prober = UserInfo(name: "system:\(lease)", groups: ["system:masters"])
    let probe = LeaseProbe(
      client: InProcessClient(api: api, user: prober, agent: lease, logger: logger), lease: lease,
      identity: identity)
    var options = LeaderElector.Options()
    options.probe = { try await probe.write() }
    options.onFailure = { [health = api.health] reason in
      let failure = reason.map {
        ComponentFailure(
          cause: "\(lease) stopped leading: \($0)",
          remedy: "check the quorum, and this server's disk and links, with `taffrail status`")
      }
      health.set(failure, of: .controllers, source: "\(lease)/lease")
    }
    return LeaderElector(
      client: client(of: lease), name: lease, identity: identity, options: options)
  }
}
