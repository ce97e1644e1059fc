import Foundation
import JSONDocument
import Keyspace
import KubernetesAPI
import Logging
import MetricFamilies
import NIOCore
import NIOHTTP1
import NIOPosix
import TLSCredentials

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
  private let handler: RequestDispatcher
  private let group: MultiThreadedEventLoopGroup
  /// Ends when the objects that every cluster has are there, or on shutdown.
  private let bootstrapping: Task<Void, Never>
  /// What the server sees to by itself: definitions, other servers' APIs, its endpoint, old events.
  private let background: Task<Void, Never>

  /// Starts to listen, and makes sure that the objects which every cluster has are there; the
  /// latter goes on in the background while the store has no leader, and `/readyz` waits for it.
  public static func start(
    configuration: APIServerConfiguration, store: any EventStore,
    clusterStatus: @escaping @Sendable () async -> JSONValue,
    serverMetrics: @escaping @Sendable () async -> [MetricFamily] = { [] },
    clusterChange: ClusterChange? = nil, routes: [NonResourceRoute] = [], logger: Logger
  ) async throws -> APIServer {
    let settings = try RegistryConfiguration(configuration)
    let tls = try ServingTLS.reloading(configuration)
    let keyPath = configuration.serviceAccountKeyPath
    let tokens = ServiceAccountTokens(
      keys: try TokenKeys { try? String(contentsOfFile: keyPath, encoding: .utf8) },
      issuer: configuration.serviceAccountIssuer)
    let extensions = try ExtensionHandler(
      routes: routes, stallSeconds: configuration.limits.stallSeconds, logger: logger)
    let group = MultiThreadedEventLoopGroup(numberOfThreads: 2)
    do {
      let authorizer = Authorizer(store: store, logger: logger)
      let registry = Registry(
        store: store, configuration: settings, loops: group, access: authorizer, logger: logger)
      let tlsContexts = TLSContexts()
      let handler = RequestDispatcher(
        registry: registry,
        authenticator: Authenticator(
          tokens: tokens, store: store, anonymousAuth: configuration.anonymousAuth),
        authorizer: authorizer, tokens: tokens,
        kubelets: try KubeletClient(configuration, contexts: tlsContexts),
        tlsContexts: tlsContexts, servingTLS: tls,
        aggregation: AggregationClient(
          registry: registry, contexts: tlsContexts,
          certificatePath: configuration.frontProxyCertificatePath,
          keyPath: configuration.frontProxyKeyPath),
        limiter: RequestLimiter(
          reading: .init(places: max(1, configuration.maximumRequestsInFlight)),
          mutating: .init(places: max(1, configuration.maximumMutatingInFlight)),
          waitMilliseconds: configuration.maximumQueueMilliseconds),
        flowControl: FlowControl(
          store: store,
          places: configuration.maximumRequestsInFlight + configuration.maximumMutatingInFlight,
          waitMilliseconds: configuration.maximumQueueMilliseconds),
        clusterStatus: clusterStatus, serverMetrics: serverMetrics,
        clusterChange: clusterChange, extensions: extensions, settings: configuration.flags,
        logger: logger)
      let listener = try await listen(configuration, tls, handler, on: group)
      return APIServer(configuration, handler, listener, group, logger)
    } catch {
      try? await group.shutdownGracefully()
      throw error
    }
  }

  private static func listen(
    _ configuration: APIServerConfiguration, _ tls: Reloading<ServingTLS>,
    _ handler: RequestDispatcher, on group: MultiThreadedEventLoopGroup
  ) async throws -> HTTPListener {
    do {
      return try await HTTPListener.start(
        addresses: configuration.addresses.map { ($0.host, $0.port) }, tls: tls,
        group: group, limits: configuration.limits,
        routes: handler.extensions.routes,
        responder: { await handler.respond(to: $0) },
        isStreamed: { handler.isStreamed($0) }, decideEarly: { handler.decideEarly($0) })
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
    _ configuration: APIServerConfiguration, _ handler: RequestDispatcher,
    _ listener: HTTPListener, _ group: MultiThreadedEventLoopGroup, _ logger: Logger
  ) {
    let registry = handler.registry
    let bound = zip(configuration.addresses, listener.boundAddresses).map { asked, bound in
      APIServerConfiguration.Address(host: asked.host, port: bound.port ?? asked.port)
    }
    var advertised = configuration
    if advertised.advertisePort == 0 { advertised.advertisePort = bound.first?.port ?? 0 }
    let bootstrap = Bootstrap(registry: registry, configuration: advertised, logger: logger)
    let bootstrapping = Task {
      if await bootstrap.makeObjects() { handler.markStarted() }
    }
    let definitions = DefinitionController(registry: registry, logger: logger)
    let aggregations = AggregationController(
      apis: registry.aggregated, client: handler.aggregation, logger: logger)
    background = Task {
      await withTaskGroup(of: Void.self) { group in
        group.addTask { await definitions.run() }
        group.addTask { await aggregations.run() }
        group.addTask {
          await bootstrapping.value
          await bootstrap.keepObjects()
        }
        group.addTask {
          await bootstrapping.value
          await bootstrap.keepSchemas(of: handler.flowControl)
        }
        group.addTask {
          await bootstrapping.value
          await EventExpiry(registry: registry, seconds: configuration.eventSeconds).run()
        }
      }
    }
    self.registry = registry
    boundAddresses = bound
    self.listener = listener
    self.handler = handler
    self.group = group
    self.bootstrapping = bootstrapping
  }

  /// True once the objects that every cluster has are there.
  public var isReady: Bool { handler.isStarted }

  /// Returns when `isReady` holds, or when the server was told to stop before.
  public func waitUntilReady() async { await bootstrapping.value }

  /// Reads a path of the API with the rights of `user`, also where another server answers for it.
  public func read(path: String, as user: UserInfo) async throws(APIStatus) -> JSONValue {
    try await handler.read(path: path, as: user)
  }

  /// Whether another server answers for the resources of a group and version.
  public func isAnsweredElsewhere(_ resource: GroupVersionResource) -> Bool {
    registry.aggregated.service(group: resource.group, version: resource.version) != nil
  }

  /// Has that server read or change an object on behalf of `user`.
  ///
  /// - Parameter path: percent-encoded, with the query.
  /// - Throws: what the answer is where it is a failure.
  public func askElsewhere(
    _ method: String, path: String, as user: UserInfo, body: JSONValue? = nil,
    contentType: String = "application/json"
  ) async throws(APIStatus) -> JSONValue {
    try await handler.ask(
      HTTPMethod(rawValue: method), path, as: user, body: body, contentType: contentType)
  }

  /// Answers a TokenRequest for a service account.
  public func token(
    _ request: JSONValue, of account: String, namespace: String, context: RequestContext
  ) async throws(APIStatus) -> JSONValue {
    try await handler.answer(request, account: account, namespace: namespace, context)
  }

  /// The token that a Secret is to hold for a service account.
  public func token(heldBy secret: JSONValue, for account: JSONValue) async throws(APIStatus)
    -> String
  {
    try await handler.tokens.token(of: SecretHeldToken(secret: secret, account: account).claims)
  }

  /// Stops listening, answers what was asked for, ends the watches and closes the connections.
  public func shutdown() async {
    await listener.leave()
    bootstrapping.cancel()
    background.cancel()
    registry.customResources.stop()
    registry.aggregated.stop()
    await background.value
    await listener.stop()
    handler.stop()
    try? await group.shutdownGracefully()
  }

  static func read(_ path: String, _ what: String) throws -> String {
    do {
      return try String(contentsOfFile: path, encoding: .utf8)
    } catch {
      throw APIServerError.configuration("cannot read the \(what) \(path): \(error)")
    }
  }
}
