import JSONDocument
import Keyspace
import KubernetesAPI
import Logging
import MetricFamilies
import NIOCore
import NIOHTTP1
import Synchronization
import TLSCredentials

/// Takes a request through its stations: who is it, may it, what does it want.
final class RequestDispatcher: Sendable {
  let registry: Registry
  let authenticator: Authenticator
  let authorizer: Authorizer
  let impersonation: ImpersonationGate
  let tokens: ServiceAccountTokens
  let kubelets: KubeletClient
  let tlsContexts: TLSContexts
  let servingTLS: Reloading<ServingTLS>
  let aggregation: AggregationClient
  let limiter: RequestLimiter
  let flowControl: FlowControl
  let clusterStatus: @Sendable () async -> JSONValue
  let serverMetrics: @Sendable () async -> [MetricFamily]
  let clusterChange: ClusterChange?
  let extensions: ExtensionHandler
  let logger: Logger
  /// What the server was told to do, by the names of flags.
  let settings: [(name: String, value: String)]
  let metrics = Metrics()
  let healthFigures = HealthFigures()
  let listPieces = ListPieces()
  let compressions = Compressions()
  let nodeSummaries = NodeSummaries()
  var discovery: Discovery {
    var aggregated = registry.aggregated.services.map { api in
      Discovery.Aggregated(
        api: api, resources: registry.aggregated.description(of: api)?.resources)
    }
    if let metrics = registry.aggregated.ownMetrics {
      aggregated.append(.init(api: metrics, resources: ResourceMetricsAPI.resources))
    }
    return Discovery(
      catalogue: registry.catalogue, custom: registry.customResources.current(),
      aggregated: aggregated)
  }
  private let started = Atomic<Bool>(false)

  init(
    registry: Registry, authenticator: Authenticator, authorizer: Authorizer,
    tokens: ServiceAccountTokens, kubelets: KubeletClient, tlsContexts: TLSContexts,
    servingTLS: Reloading<ServingTLS>,
    aggregation: AggregationClient, limiter: RequestLimiter, flowControl: FlowControl,
    clusterStatus: @escaping @Sendable () async -> JSONValue,
    serverMetrics: @escaping @Sendable () async -> [MetricFamily] = { [] },
    clusterChange: ClusterChange? = nil, extensions: ExtensionHandler,
    settings: [(name: String, value: String)] = [], logger: Logger
  ) {
    self.registry = registry
    self.authenticator = authenticator
    self.authorizer = authorizer
    impersonation = ImpersonationGate(authorizer: authorizer)
    self.tokens = tokens
    self.kubelets = kubelets
    self.tlsContexts = tlsContexts
    self.servingTLS = servingTLS
    self.aggregation = aggregation
    self.limiter = limiter
    self.flowControl = flowControl
    self.clusterStatus = clusterStatus
    self.serverMetrics = serverMetrics
    self.clusterChange = clusterChange
    self.extensions = extensions
    self.settings = settings
    self.logger = logger
  }

  var isStarted: Bool { started.load(ordering: .acquiring) }
  func markStarted() { started.store(true, ordering: .releasing) }
  func stop() {
    authorizer.stop()
    flowControl.stop()
  }

  func respond(to request: APIRequest) async -> APIResponse {
    let info = request.info
    let begun = ContinuousClock.now
    if let foregone = info.foregone {
      let response = Self.answer(foregone, info)
      count(response, to: request, begun: begun)
      return response
    }
    return finished(await admit(request, info), to: request, begun: begun)
  }

  /// What every answer has, and is counted by.
  func finished(
    _ response: APIResponse, to request: APIRequest, begun: ContinuousClock.Instant
  ) -> APIResponse {
    var response = response
    count(response, to: request, begun: begun)
    if !response.headers.contains(name: "Cache-Control") {
      response.headers.add(name: "Cache-Control", value: "no-cache, private")
    }
    return response.laidOut(for: request).compressed(for: request, among: compressions)
  }

  /// Finds out who asks, and has the request wait for its turn among those of its priority level.
  private func admit(_ request: APIRequest, _ info: RequestInfo) async -> APIResponse {
    var request = request
    let user: UserInfo
    do throws(APIStatus) {
      user = try authenticator.authenticate(&request, path: info.path)
    } catch {
      return failure(error, request)
    }
    let kind = Self.kind(of: info, user)
    let isStream = kind == .longRunning && info.verb != "watch"
    guard !isStream, let place = flowControl.place(of: info, user) else {
      return await admit(request, info, user, kind)
    }
    var response: APIResponse
    if kind != .longRunning, let queue = place.queue {
      if await queue.enter(user: place.flow) {
        response = await admit(request, info, user, kind)
        queue.leave(user: place.flow)
      } else {
        response = failure(RequestLimiter.tooMany, request)
      }
    } else {
      response = await admit(request, info, user, kind)
    }
    place.tell(&response.headers)
    return response
  }

  /// Has the request wait until the server has a place for its user.
  private func admit(
    _ request: APIRequest, _ info: RequestInfo, _ user: UserInfo, _ kind: RequestLimiter.Kind
  ) async -> APIResponse {
    // Whoever impersonates others takes from the own share.
    guard await limiter.enter(kind, user: user.name) else {
      return failure(RequestLimiter.tooMany, request)
    }
    guard kind == .longRunning else {
      let response = await answer(request, info, user)
      limiter.leave(kind, user: user.name)
      return response
    }
    var response = await answer(request, info, user)
    // The place is taken until the stream ends.
    let limiter = limiter
    switch response.body {
    case .stream(let run):
      response.body = .stream { stream in
        stream.onClose { limiter.leave(kind, user: user.name) }
        await run(stream)
      }
    case .upgraded(let exchange, _):
      exchange.whenClosed { limiter.leave(kind, user: user.name) }
    case .bytes, .pieces: limiter.leave(kind, user: user.name)
    }
    return response
  }

  /// Whether the body of a request is passed on while it comes.
  func isStreamed(_ info: RequestInfo) -> Bool {
    info.isConnect || registry.aggregated.service(of: info) != nil
  }

  /// Leases, statuses and heartbeats of the cluster's own parts must get through when clients are
  /// over-eager: without them nodes and leaders would count as dead.
  static func kind(of info: RequestInfo, _ user: UserInfo) -> RequestLimiter.Kind {
    if info.isLongRunning { return .longRunning }
    guard info.isResource else {
      return Authenticator.publicPaths.contains(info.path) ? .system : .reading
    }
    let isPart =
      user.groups.contains("system:nodes") || user.name.hasPrefix("system:kube-")
      || user.name.hasPrefix("system:serviceaccount:kube-system:")
    let isVital =
      info.resource == "leases" || info.resource == "nodes" && info.subresource == "status"
    if isPart, isVital { return .system }
    return info.isMutating ? .mutating : .reading
  }

  func answer(_ request: APIRequest, _ info: RequestInfo, _ authenticated: UserInfo) async
    -> APIResponse
  {
    let (user, impersonator): (UserInfo, String)
    do throws(APIStatus) {
      (user, impersonator) = try permitted(request, info, authenticated)
    } catch {
      return refusal(error, request)
    }
    do throws(APIStatus) {
      if let streamed = request.streamed, !info.isConnect {
        // It may have gone since the request's head was read.
        guard let api = registry.aggregated.service(of: info) else { return Self.pageNotFound }
        return await answerAggregated(request, streamed, api: api, user: user)
      }
      guard info.isResource else { return try await answerPath(request, info, user) }
      if info.group == ResourceMetricsAPI.group, registry.aggregated.ownMetrics != nil {
        return try await answerMetrics(request, info)
      }
      return try await answerResource(request, info, user: user, impersonator: impersonator)
    } catch {
      return failure(error, request)
    }
  }

  /// Whom a request is to be answered as, and who acts as that one, if anybody does.
  ///
  /// - Throws: 403 where that one, or the acting, is not allowed.
  func permitted(_ request: APIRequest, _ info: RequestInfo, _ authenticated: UserInfo)
    throws(APIStatus) -> (user: UserInfo, impersonator: String)
  {
    // A node can name this server as its kubelet, and so have it receive its own proxied requests.
    if authenticated.name == KubeletIdentity.client { throw Authenticator.unauthorized }
    var user = authenticated
    var impersonator = ""
    if let asked = try Impersonation.requested(request.headers) {
      let action = Self.access(request, info, user)
      impersonator = user.name
      user = try impersonation.identity(asked, by: user, action: action)
    }
    try authorize(request, info, user)
    return (user, impersonator)
  }

  /// What a request asks to be allowed.
  static func access(_ request: APIRequest, _ info: RequestInfo, _ user: UserInfo)
    -> AccessAttributes
  {
    guard info.isResource else {
      return AccessAttributes(user: user, verb: info.verb, path: info.path)
    }
    var access = AccessAttributes(
      user: user, verb: info.verb, group: info.group, resource: info.resource,
      subresource: info.subresource, namespace: info.namespace,
      name: info.name.isEmpty ? info.listedName : info.name)
    // Only the node authorizer looks at fields.
    if NodeIdentity.nodeName(of: user) != nil, let text = request.query["fieldSelector"] {
      for term in (try? FieldSelector(parsing: text))?.terms ?? [] where !term.negated {
        access.selectedFields[term.field] = term.value
      }
    }
    return access
  }

  private func authorize(_ request: APIRequest, _ info: RequestInfo, _ user: UserInfo)
    throws(APIStatus)
  {
    let access = Self.access(request, info, user)
    if info.isPublicPath || authorizer.allows(access) { return }
    // The health of a server is nobody's secret, also before the roles are there.
    if !info.isResource, info.verb == "get", Authenticator.publicPaths.contains(info.path) {
      return
    }
    throw access.denial(authorizer.decide(access).reason)
  }

  /// What a request says about itself, for the registry and the log.
  func context(_ request: APIRequest, user: UserInfo, impersonator: String) throws(APIStatus)
    -> RequestContext
  {
    var context = RequestContext(
      user: user, impersonator: impersonator, agent: String(request.userAgent.prefix(256)),
      fieldManager: request.query["fieldManager"] ?? "")
    // Only parts of the cluster may say what they react to; anybody else begins a chain.
    if user.isMaster || user.name.hasPrefix("system:"), user.name != "system:anonymous",
      let cause = request.headers.first(name: "taffrail-cause").flatMap(Revision.init)
    {
      context.cause = cause
    }
    // Reading takes no notice of it, and deletions have options of their own.
    let isWrite = request.method != .GET && request.method != .DELETE
    let dryRun = isWrite ? request.query.all("dryRun") : []
    let options =
      request.method == .POST
      ? "CreateOptions" : request.method == .PUT ? "UpdateOptions" : "PatchOptions"
    try Self.checkDryRun(dryRun, of: options)
    context.dryRun = !dryRun.isEmpty
    switch request.query["fieldValidation"] {
    case nil, "": context.fieldValidation = .warn
    case _? where !isWrite:
      context.fieldValidation = .ignore
    case let mode?:
      guard let mode = RequestContext.FieldValidationMode(rawValue: mode) else {
        throw Self.invalidOptions(
          options, field: "fieldValidation", reason: "FieldValueNotSupported",
          "Unsupported value: \"\(mode)\": supported values: \"\", \"Ignore\", \"Strict\", "
            + "\"Warn\"")
      }
      context.fieldValidation = mode
      context.isFieldValidationAsked = true
    }
    return context
  }
}
