import ComponentHealth
import ConnectionSupport
import Foundation
import HTTPServing
import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory
import Logging
import MetricFamilies
import NIOCore
import NIOPosix
import UserText

/// Why the API server did not start.
public enum APIServerError: Error, Sendable, CustomStringConvertible {
  case configuration(String)
  /// An address can't be had; `isInUse` where another socket has it.
  case listen(String, isInUse: Bool)

  public var description: String {
    switch self {
    case .configuration(let message), .listen(let message, _): message
    }
  }
}

/// The Kubernetes API over HTTPS, on top of a store.
public final class APIServer: Sendable {
  /// The objects, for callers in the same process.
  public let registry: Registry
  /// Where it listens, with the ports that were picked.
  public let boundAddresses: [APIServerConfiguration.Address]

  private let listener: HTTPListener
  let dispatcher: RequestDispatcher
  /// The failures of the server's components; see `refreshHealth`.
  public let health: ServerHealth
  let access: AccessServices
  private let nodeClaims: WatchedIndex<NodeClaimIndex>
  private let enrollments: HostEnrollments?
  private let group: MultiThreadedEventLoopGroup
  /// Ends when the objects that every cluster has are there, or on shutdown.
  private let bootstrapping: Task<Void, any Error>
  /// What the server sees to by itself: definitions, other servers' APIs, its endpoint, old events.
  private let background: Task<Void, Never>

  /// Starts to listen, and makes sure that the objects which every cluster has are there; the
  /// latter goes on in the background while the store has no leader, and `/readyz` waits for it.
  public static func start(
    configuration: APIServerConfiguration, store: any EventStore,
    clusterStatus: @escaping @Sendable () async -> JSONValue,
    serverMetrics: @escaping @Sendable () async -> [MetricFamily] = { [] },
    clusterChange: ClusterChange? = nil, routes: [NonResourceRoute] = [],
    history: (any HistoryStore)? = nil, logger: Logger
  ) async throws -> APIServer {
    // Unread changes are cheaper to drop than to keep: claims are checked only when a node adds one.
    let claims = WatchedIndex<NodeClaimIndex>(store: store, limit: .bytes(4 << 20))
    let settings = try RegistryConfiguration(configuration) { node, added in
      claims.read { $0.violation(by: node, of: added, configuration.nodeInventory) }
    }
    if configuration.offline == nil {
      try ClusterFamilies(ranges: settings.serviceRanges).check(against: store.current())
    }
    let tls = try ServingTLS.reloading(configuration)
    let keyPath = configuration.serviceAccountKeyPath
    let tokens = ServiceAccountTokens(
      keys: try TokenKeys { try? UserText.read(keyPath) },
      issuers: configuration.serviceAccountIssuers)
    // Each loop holds file descriptors, and NIO traps if it cannot open them.
    let fileLimit = OpenFileLimit.raise()
    let mostLoops = max(2, fileLimit / 16)
    if let threads = configuration.threads, threads > mostLoops {
      throw APIServerError.configuration(
        "\(threads) API threads need a limit of \(16 * threads) open files, but it is \(fileLimit); "
          + "raise the limit or lower apiThreads")
    }
    let lag = LoopLag()
    let group = MultiThreadedEventLoopGroup(
      numberOfThreads: min(configuration.eventLoopCount, mostLoops), metricsDelegate: lag)
    let heartbeats = HeartbeatGuard { lag.sample(group) }
    let handshakes = HandshakeCounts()
    group.nameThreads("api")
    do {
      let access = try AccessServices(configuration, group: group, logger: logger)
      let authorizer = Authorizer(store: store)
      let enrollments = configuration.checksEnrollments ? HostEnrollments(store: store) : nil
      let tunnels = try PodTunnels(configuration, store: store, enrollments: enrollments)
      let registry = Registry(
        store: store, configuration: settings, loops: group, access: authorizer,
        webhooks: configuration.offline ?? WebhookCaller(group: group, tunnels: tunnels),
        logger: logger)
      let limiter = RequestLimiter(
        reading: .init(places: max(1, configuration.maximumRequestsInFlight)),
        mutating: .init(places: max(1, configuration.maximumMutatingInFlight)),
        waitMilliseconds: configuration.maximumQueueMilliseconds)
      let flowControl = FlowControl(
        store: store,
        places: configuration.maximumRequestsInFlight + configuration.maximumMutatingInFlight,
        waitMilliseconds: configuration.maximumQueueMilliseconds)
      let handlers = try Handlers(
        configuration: configuration, registry: registry, authorizer: authorizer, tokens: tokens,
        servingTLS: tls, limiter: limiter, flowControl: flowControl,
        serverMetrics: {
          await serverMetrics() + access.metrics + [heartbeats.family, handshakes.family]
        },
        history: history, tunnels: tunnels, jwt: access.jwt, enrollments: enrollments,
        logger: logger)
      let dispatcher = RequestDispatcher(
        filters: FilterChain(
          authenticator: Authenticator(
            tokens: tokens, jwt: access.jwt,
            store: configuration.offline == nil ? store : FrozenStore.empty,
            anonymousAuth: configuration.anonymousAuth, enrollments: enrollments),
          flowControl: flowControl, limiter: limiter, heartbeats: heartbeats,
          authorizer: authorizer, offline: configuration.offline),
        routes: try RouteTable(
          handlers,
          extensions: NonResourceRoute.cluster(status: clusterStatus, change: clusterChange)
            + routes, registry: registry),
        handlers: handlers, auditor: access.auditor)
      let listener = try await listen(configuration, tls, dispatcher, handshakes, on: group, logger)
      return APIServer(
        configuration, registry, dispatcher, access, claims, enrollments, listener, group, logger)
    } catch {
      try? await group.shutdownGracefully()
      throw error
    }
  }

  private static func listen(
    _ configuration: APIServerConfiguration, _ tls: Reloading<ServingTLS>,
    _ dispatcher: RequestDispatcher, _ handshakes: HandshakeCounts,
    on group: MultiThreadedEventLoopGroup, _ logger: Logger
  ) async throws -> HTTPListener {
    do {
      return try await HTTPListener.start(
        name: "the API server", addresses: configuration.addresses.map { ($0.host, $0.port) },
        floating: configuration.floatingAddresses.map { ($0.host, $0.port) },
        floatingFailed: { host, error in
          let failure = ComponentFailure(
            cause: "not listening on \(host): \(error)",
            remedy: "free the port and restart the server")
          logger.warning("\(failure.message)")
          configuration.health.set(failure, of: .listener, source: host, timing: .immediate)
        },
        tls: {
          let current = tls.current
          return ListenerTLS(context: current.context) {
            current.verifier.verify($0, isResumed: $1, into: $2)
          }
        }, group: group, limits: configuration.limits, handshakes: handshakes,
        application: dispatcher)
    } catch {
      let places = configuration.addresses.map(\.description).joined(separator: ", ")
      let code = (error as? IOError)?.errnoCode
      let reason = code.map { String(cString: strerror($0)) } ?? "\(error)"
      throw APIServerError.listen(
        "cannot listen on \(places): \(reason)", isInUse: code == EADDRINUSE)
    }
  }

  /// Begins what the server does by itself.
  private init(
    _ configuration: APIServerConfiguration, _ registry: Registry, _ dispatcher: RequestDispatcher,
    _ access: AccessServices, _ nodeClaims: WatchedIndex<NodeClaimIndex>,
    _ enrollments: HostEnrollments?, _ listener: HTTPListener, _ group: MultiThreadedEventLoopGroup,
    _ logger: Logger
  ) {
    (health, self.access, self.enrollments) = (configuration.health, access, enrollments)
    self.nodeClaims = nodeClaims
    let bound = zip(configuration.addresses, listener.boundAddresses).map { asked, bound in
      APIServerConfiguration.Address(host: asked.host, port: bound.port ?? asked.port)
    }
    var advertised = configuration
    if advertised.advertisePort == 0 { advertised.advertisePort = bound.first?.port ?? 0 }
    let bootstrap = Bootstrap(registry: registry, configuration: advertised, logger: logger)
    let isOffline = configuration.offline != nil
    let bootstrapping = Task {
      if isOffline { return dispatcher.handlers.health.markBootstrapped() }
      if try await bootstrap.makeObjects() { dispatcher.handlers.health.markBootstrapped() }
    }
    let definitions = DefinitionController(registry: registry, logger: logger)
    let aggregations = AggregationController(
      apis: dispatcher.handlers.aggregation.apis, client: dispatcher.handlers.aggregation.client,
      logger: logger)
    background = Task {
      if isOffline { return }
      await withTaskGroup(of: Void.self) { group in
        group.addTask { await access.jwt?.run() }
        group.addTask { await definitions.run() }
        group.addTask { await aggregations.run() }
        group.addTask {
          _ = await bootstrapping.result
          await dispatcher.handlers.peerViews.run()
        }
        group.addTask {
          guard (try? await bootstrapping.value) != nil else { return }
          await bootstrap.keepObjects()
        }
        group.addTask {
          guard (try? await bootstrapping.value) != nil else { return }
          await bootstrap.keepSchemas(of: dispatcher.filters.flowControl)
        }
        group.addTask {
          guard (try? await bootstrapping.value) != nil else { return }
          await EventExpiry(registry: registry, seconds: configuration.eventSeconds).run()
        }
      }
    }
    self.registry = registry
    boundAddresses = bound
    self.listener = listener
    self.dispatcher = dispatcher
    self.group = group
    self.bootstrapping = bootstrapping
  }

  /// True once the objects that every cluster has are there.
  public var isReady: Bool { dispatcher.handlers.health.isBootstrapped }

  /// Returns whether `/readyz` would succeed.
  package func checkReadiness() async -> Bool {
    await dispatcher.handlers.health.checks(for: ["readyz"]).allSatisfy { $0.failure == nil }
  }

  /// Returns when `isReady` holds, or when the server was told to stop before.
  public func waitUntilReady() async { _ = await bootstrapping.result }

  /// Waits like `waitUntilReady`.
  ///
  /// - Throws: `APIServerError` if the server can never become ready. A replica may learn only after
  ///   `start` that the stored cluster does not fit its configuration.
  public func checkBootstrap() async throws { try await bootstrapping.value }

  /// Returns the API for a component in this process.
  ///
  /// - Parameters:
  ///   - agent: Recorded in the log in place of a User-Agent.
  ///   - cause: Returns the revision that the current write reacts to.
  ///   - reason: Returns the timer or runtime event that the current write reacts to, in words.
  public func inProcess(
    as user: UserInfo, agent: String = "", cause: @escaping @Sendable () -> Revision = { 0 },
    reason: @escaping @Sendable () -> String = { "" },
    onDenial: @escaping InProcessAPI.DenialHandler = { _, _ in }
  ) -> InProcessAPI {
    InProcessAPI(
      dispatcher: dispatcher, registry: registry, user: user, agent: agent, cause: cause,
      reason: reason, onDenial: onDenial)
  }

  /// Calls `changed`, which must not block, whenever a leader Lease changes hands.
  package func observeLeaderChanges(_ changed: @escaping @Sendable () -> Void) -> ChangeSubscription
  {
    let subscription = ChangeSubscription(registry.store, prefixes: [LeaderFence.prefix])
    subscription.begin(changed)
    return subscription
  }

  /// Makes the client of every watch relist, because the store has lost revisions.
  public func expireWatches() { dispatcher.handlers.watchExpiry.expireAll() }

  /// The token that a Secret is to hold for a service account.
  public func token(heldBy secret: JSONValue, for account: JSONValue) async throws(APIStatus)
    -> String
  {
    try await dispatcher.handlers.issuer.tokens.token(
      of: SecretHeldToken(secret: secret, account: account).claims)
  }

  /// Stops listening, answers what was asked for, ends the watches and closes the connections.
  public func shutdown() async {
    await listener.leave()
    bootstrapping.cancel()
    background.cancel()
    registry.customResources.stop()
    dispatcher.handlers.aggregation.apis.stop()
    await background.value
    await listener.stop()
    await dispatcher.auditor?.stop()
    dispatcher.filters.stop()
    nodeClaims.stop()
    enrollments?.stop()
    try? await group.shutdownGracefully()
  }

  static func read(_ path: String, _ what: String) throws -> String {
    do {
      return try UserText.read(path)
    } catch let error as UserText.ReadError {
      throw APIServerError.configuration("cannot read the \(what) \(path): \(error.reason)")
    }
  }
}
