import HTTPServing
import KubernetesCore

/// A request on its way through the `FilterChain`, which alone can change its identity.
struct FilteredRequest: Sendable {
  let info: RequestInfo
  /// Nil for a request from this process.
  fileprivate(set) var http: APIRequest?
  /// The audit record of `http`.
  fileprivate var audit: RequestAudit?
  /// The user that the request runs as, after impersonation.
  fileprivate(set) var user: UserInfo
  /// The authenticated user that impersonates `user`; empty without impersonation.
  fileprivate(set) var impersonator: String = ""

  fileprivate var priorityLevel: FlowControl.Place?
  fileprivate var holdsLevelSeat: Bool = false
  /// The seat held in the server-wide limiter.
  fileprivate var serverSeat: (kind: RequestLimiter.Kind, user: String)?

  init(_ request: APIRequest) {
    info = request.info
    http = request
    audit = request.audit
    user = .anonymous
  }

  /// Creates a request of a component in this process, whose identity needs no credentials.
  init(_ info: RequestInfo, inProcessAs user: UserInfo) {
    self.info = info
    self.user = user
  }
}

/// The filters that every request passes before it reaches a route, over HTTP or in process.
final class FilterChain: Sendable {
  private let authenticator: Authenticator
  let flowControl: FlowControl
  private let limiter: RequestLimiter
  private let heartbeats: HeartbeatGuard
  private let impersonation: ImpersonationGate
  private let authorizer: Authorizer
  private let offline: OfflineMode?

  init(
    authenticator: Authenticator, flowControl: FlowControl, limiter: RequestLimiter,
    heartbeats: HeartbeatGuard, authorizer: Authorizer, offline: OfflineMode? = nil
  ) {
    self.offline = offline
    self.authenticator = authenticator
    self.flowControl = flowControl
    self.limiter = limiter
    self.heartbeats = heartbeats
    impersonation = ImpersonationGate(authorizer: authorizer)
    self.authorizer = authorizer
  }

  /// Ends the subscriptions to roles and flow control objects.
  func stop() {
    authorizer.stop()
    flowControl.stop()
  }

  /// Runs all filters. An HTTP request must then go to `finish`, also if this throws.
  ///
  /// Flow control precedes impersonation, so that a request and its impersonation checks count
  /// against the authenticated user.
  ///
  /// - Throws: 401, 429, 403, or 400 for malformed impersonation headers.
  func run(_ request: inout FilteredRequest) async throws(APIStatus) {
    do throws(APIStatus) {
      try authenticate(&request)
    } catch {
      guard let http = request.http, await authenticator.fetchKeys(for: http) else { throw error }
      try authenticate(&request)
    }
    request.audit?.begin()
    classify(&request)
    try await acquireSeats(&request)
    try impersonate(&request)
    try authorize(request)
  }

  /// Runs the same filters without taking seats, to reject a request before its body is read.
  func precheck(_ request: inout FilteredRequest) throws(APIStatus) {
    try authenticate(&request)
    classify(&request)
    try checkQueue(request)
    try impersonate(&request)
    try authorize(request)
  }

  /// Authenticates a request only to name its user in the audit event.
  func identify(_ request: APIRequest) {
    var filtered = FilteredRequest(request)
    try? authenticate(&filtered)
  }

  /// Whether `run` might authenticate a request that `precheck` has not, by fetching signing keys.
  func needsKeys(_ request: APIRequest) -> Bool { authenticator.needsKeys(for: request) }

  /// Adds the flow control headers and releases the seats. A stream keeps its seat until it ends.
  func finish(_ request: FilteredRequest, _ response: inout HTTPResponse) {
    if let (kind, user) = request.serverSeat {
      let limiter = limiter
      switch response.body {
      case .stream(let run) where kind == .longRunning:
        response.body = .stream { stream in
          stream.onClose { limiter.leave(kind, user: user) }
          await run(stream)
        }
      case .upgraded(let exchange, _) where kind == .longRunning:
        exchange.whenClosed { limiter.leave(kind, user: user) }
      default: limiter.leave(kind, user: user)
      }
    }
    guard let level = request.priorityLevel else { return }
    if request.holdsLevelSeat { level.queue?.leave(user: level.flow) }
    level.tell(&response.headers)
  }

  // MARK: Authentication

  private func authenticate(_ request: inout FilteredRequest) throws(APIStatus) {
    guard var http = request.http.take() else { return }
    defer { request.http = http }
    request.user = try authenticator.authenticate(&http)
    // A node can name this server as its kubelet, and so have it receive its own proxied requests.
    if request.user.name == KubeletIdentity.client { throw Authenticator.unauthorized }
    request.audit?.record(authenticated: request.user)
  }

  // MARK: Flow control

  // In-process requests take no seat: each component bounds its own concurrency with its workers.

  /// Finds the priority level. Of the long-running requests only watches have one.
  private func classify(_ request: inout FilteredRequest) {
    guard request.http != nil, !request.info.isLongRunning || request.info.verb == "watch" else {
      return
    }
    request.priorityLevel = flowControl.place(of: request.info, request.user)
  }

  /// Waits for a seat in the priority level, then for one in the server-wide limiter.
  ///
  /// A Lease renewal first tries its node's own seat, because its level also carries the
  /// registrations and statuses of all nodes.
  private func acquireSeats(_ request: inout FilteredRequest) async throws(APIStatus) {
    guard request.http != nil else {
      if RequestLimiter.Kind.yieldsToHeartbeats(request.info, request.user) {
        await heartbeats.admitWrite(of: request.user.name)
      }
      return
    }
    if RequestLimiter.Kind.isRenewal(request.info, request.user),
      await limiter.enter(.renewal, user: request.user.name)
    {
      request.serverSeat = (.renewal, request.user.name)
      return await heartbeats.gatherRenewal()
    }
    // Every host checks readiness, and the checks of one period share a read barrier.
    if request.info.path == "/readyz" { await heartbeats.gather() }
    let kind = RequestLimiter.Kind(of: request.info, request.user)
    if kind != .longRunning, let level = request.priorityLevel, let queue = level.queue {
      guard await queue.enter(user: level.flow) else { throw queue.rejection() }
      request.holdsLevelSeat = true
    }
    guard await limiter.enter(kind, user: request.user.name) else { throw RequestLimiter.tooMany }
    request.serverSeat = (kind, request.user.name)
  }

  private func checkQueue(_ request: FilteredRequest) throws(APIStatus) {
    guard let level = request.priorityLevel, let queue = level.queue else { return }
    if queue.isFull(for: level.flow) { throw queue.rejection() }
  }

  // MARK: Impersonation

  private func impersonate(_ request: inout FilteredRequest) throws(APIStatus) {
    guard let http = request.http, let requested = try Impersonation.requested(http.headers) else {
      return
    }
    let action = AccessAttributes(request.info, user: request.user, query: http.query)
    request.impersonator = request.user.name
    request.user = try impersonation.identity(requested, by: request.user, action: action)
    request.audit?.record(impersonated: request.user)
  }

  // MARK: Authorization

  private func authorize(_ request: FilteredRequest) throws(APIStatus) {
    try offline?.check(request)
    switch request.info.access {
    case .public,
      .probe where request.info.verb == "get":
      request.audit?.record(.allowed)
      return
    case .probe, .authorized: break
    }
    let access = AccessAttributes(request.info, user: request.user, query: request.http?.query)
    if authorizer.allows(access) {
      // The reason is looked up separately, and the roles may have changed in between.
      request.audit?.record(.allowed(authorizer.decide(access).reason))
      return
    }
    let reason = authorizer.decide(access).reason
    request.audit?.record(.refused(reason))
    throw access.denial(reason)
  }
}
