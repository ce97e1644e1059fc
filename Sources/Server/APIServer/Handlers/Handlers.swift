import ConnectionSupport
import HTTPServing
import LogHistory
import Logging
import MetricFamilies

/// The handlers that the route table leads to.
final class Handlers: Sendable {
  // Resources.
  let resources: ResourceHandler
  let rest: RESTHandler
  let resourceMetrics: ResourceMetricsHandler
  /// Nil if the store keeps no history.
  let history: HistoryHandler?
  let peerViews: PeerViewHandler
  let aggregation: AggregationHandler
  let watchExpiry: WatchExpiry

  // Non-resource paths.
  let discovery: DiscoveryHandler
  let openAPI: OpenAPIHandler
  let health: HealthHandler
  let metrics: MetricsHandler
  let diagnostics: DiagnosticsHandler
  let issuer: TokenIssuerHandler
  let extensions: ExtensionHandler

  /// - Throws: `APIServerError` if the kubelet client's credentials are unusable.
  init(
    configuration: APIServerConfiguration, registry: Registry, authorizer: Authorizer,
    tokens: ServiceAccountTokens, servingTLS: Reloading<ServingTLS>, limiter: RequestLimiter,
    flowControl: FlowControl, serverMetrics: @escaping @Sendable () async -> [MetricFamily],
    history: (any HistoryStore)?, tunnels: PodTunnels?, jwt: JWTAuthentication?,
    enrollments: HostEnrollments?, logger: Logger
  ) throws {
    let tlsContexts = TLSContexts()
    let kubelets = try KubeletClient(configuration, contexts: tlsContexts, enrollments: enrollments)
    let requests = Metrics()
    watchExpiry = WatchExpiry(registry: registry)
    let aggregatedAPIs = AggregatedAPIs(
      store: configuration.offline == nil ? registry.store : FrozenStore.empty,
      servesResourceMetrics: configuration.servesResourceMetrics)
    resources = ResourceHandler(
      registry: registry,
      reviews: ReviewHandler(registry: registry, authorizer: authorizer, tokens: tokens, jwt: jwt),
      tokenRequests: TokenRequestHandler(registry: registry, tokens: tokens),
      fork: configuration.offline?.fork)
    rest = RESTHandler(
      registry: registry, resources: resources,
      watches: WatchHandler(registry: registry, metrics: requests, expiry: watchExpiry),
      logs: PodLogHandler(registry: registry, kubelets: kubelets),
      connections: ConnectHandler(
        registry: registry, authorizer: authorizer, kubelets: kubelets, tlsContexts: tlsContexts,
        tunnels: tunnels))
    resourceMetrics = ResourceMetricsHandler(
      registry: registry, kubelets: kubelets, health: configuration.health)
    self.history = history.map {
      HistoryHandler(store: $0, registry: registry, authorizer: authorizer, logger: logger)
    }
    peerViews = PeerViewHandler(
      registry: registry, metrics: requests, expiry: watchExpiry, limiter: limiter)
    aggregation = AggregationHandler(
      apis: aggregatedAPIs,
      client: AggregationClient(
        registry: registry, contexts: tlsContexts,
        certificatePath: configuration.frontProxyCertificatePath,
        keyPath: configuration.frontProxyKeyPath, tunnels: tunnels))
    discovery = DiscoveryHandler(
      registry: registry, aggregatedAPIs: aggregatedAPIs, servesHistory: history != nil)
    openAPI = OpenAPIHandler(
      registry: registry, aggregatedAPIs: aggregatedAPIs, aggregation: aggregation)
    health = HealthHandler(store: registry.store, servingTLS: servingTLS) {
      history?.warnings ?? []
    }
    metrics = MetricsHandler(
      registry: registry, requests: requests, health: health.results, limiter: limiter,
      flowControl: flowControl,
      serverMetrics: { [peerViews] in await peerViews.families() + serverMetrics() })
    diagnostics = DiagnosticsHandler(discovery: discovery, settings: configuration.flags)
    issuer = TokenIssuerHandler(tokens: tokens)
    extensions = ExtensionHandler(stallSeconds: configuration.limits.stallSeconds, logger: logger)
  }
}
