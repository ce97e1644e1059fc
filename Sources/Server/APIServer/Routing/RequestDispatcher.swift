import HTTPServing
import KubernetesCore
import NIOHTTP1

/// Takes an HTTP request through the filter chain and the route table to its handler.
final class RequestDispatcher: Sendable {
  let filters: FilterChain
  let routes: RouteTable
  let handlers: Handlers
  /// Nil if auditing is off.
  let auditor: Auditor?

  init(filters: FilterChain, routes: RouteTable, handlers: Handlers, auditor: Auditor?) {
    self.filters = filters
    self.routes = routes
    self.handlers = handlers
    self.auditor = auditor
    handlers.metrics.requests.follow(routes)
  }

  func respond(to request: APIRequest) async -> HTTPResponse {
    let start = ContinuousClock.now
    if let foregone = request.info.foregone {
      let response = Self.response(to: foregone, path: request.info.path)
      count(response, to: request, since: start)
      audit(request, rejectedWith: response)
      return response
    }
    var filtered = FilteredRequest(request)
    var response: HTTPResponse
    do throws(APIStatus) {
      try await filters.run(&filtered)
      response = await route(filtered.http ?? request, filtered)
    } catch {
      response = ResponseEncoder.denial(error, request)
    }
    filters.finish(filtered, &response)
    return finished(response, to: request, since: start)
  }

  /// Rejects a request that the filters would reject, before its body is read.
  func decideEarly(_ request: APIRequest) -> EarlyDecision {
    guard request.info.foregone == nil else { return .takeBody(of: "") }
    let start = ContinuousClock.now
    var filtered = FilteredRequest(request)
    do throws(APIStatus) {
      try filters.precheck(&filtered)
      return .takeBody(
        of: filtered.impersonator.isEmpty ? filtered.user.name : filtered.impersonator)
    } catch {
      // Only `respond` can wait for an issuer's keys.
      if error.code == 401, filters.needsKeys(request) { return .takeBody(of: "") }
      var response = ResponseEncoder.denial(error, request)
      filters.finish(filtered, &response)
      return .answer(finished(response, to: request, since: start))
    }
  }

  /// Audits a request that does not pass the filters, because its response is already decided.
  func audit(_ request: APIRequest, rejectedWith response: HTTPResponse) {
    guard let audit = request.audit, !audit.hasFinished else { return }
    filters.identify(request)
    var response = response
    audit.finish(&response)
  }

  /// Calls the handler of a request that has passed the filters.
  func route(_ request: APIRequest, _ filtered: FilteredRequest) async -> HTTPResponse {
    do throws(APIStatus) {
      switch try routes.route(for: filtered.info) {
      case .aggregated(let api):
        guard let streamed = request.streamed else { return .pageNotFound }
        return await handlers.aggregation.forward(request, streamed, to: api, user: filtered.user)
      // The APIService was deleted after the request's head was read.
      case _ where request.streamed != nil && !filtered.info.isConnect: return .pageNotFound
      case .nonResource:
        guard let route = request.pathRoute else { return try Self.notFound(filtered.info.path) }
        return try await route.respond(to: PathRequest(http: request, user: filtered.user))
      case .resourceMetrics:
        return try await handlers.resourceMetrics.respond(to: request, filtered.info)
      case .history(let handler): return try await handler.respond(to: request, filtered)
      case .peerView(let view):
        return try await handlers.peerViews.respond(
          to: request, filtered.info, view: view, user: filtered.user)
      case .resource(let resource):
        return try await handlers.rest.respond(to: request, filtered, for: resource)
      case .unknownGroup: return .pageNotFound
      }
    } catch {
      return ResponseEncoder.failure(error, request)
    }
  }

  /// Counts and audits a response, and applies caching, pretty printing and compression.
  private func finished(
    _ response: HTTPResponse, to request: APIRequest, since start: ContinuousClock.Instant
  ) -> HTTPResponse {
    var response = response
    count(response, to: request, since: start)
    request.audit?.finish(&response)
    if !response.headers.contains(name: "Cache-Control") {
      response.headers.add(name: "Cache-Control", value: "no-cache, private")
    }
    return response.laidOut(for: request)
      .compressed(for: request, among: handlers.rest.encoder.compressions)
  }

  private func count(
    _ response: HTTPResponse, to request: APIRequest, since start: ContinuousClock.Instant
  ) {
    // Any client can make up names, and each would add series. A 401 names no resource at all.
    let isNamed =
      response.status.code < 300 || routes.serves(request.info)
      || response.status.code >= 500 && request.info.subresource.isEmpty
        && routes.hasRoute(for: request.info)
    handlers.metrics.requests.count(
      request, code: Int(response.status.code), duration: ContinuousClock.now - start,
      isNamed: isNamed && response.status != .unauthorized)
  }

  /// The 404 of a path without a route: a `Status` inside an API group, and text elsewhere.
  private static func notFound(_ path: String) throws(APIStatus) -> HTTPResponse {
    guard path.hasPrefix("/api/") || path.hasPrefix("/apis/"), !path.hasPrefix("/apis//") else {
      return .pageNotFound
    }
    throw .unknownResource
  }

  /// The response to a request that has no route and needs no identity.
  private static func response(to foregone: RequestInfo.Foregone, path: String) -> HTTPResponse {
    switch foregone {
    case .malformed:
      return HTTPResponse(
        status: .badRequest, contentType: "text/plain; charset=utf-8",
        bytes: Array("400 Bad Request".utf8))
    case .serverWide:
      var response = HTTPResponse(bytes: [])
      response.headers.remove(name: "Content-Type")
      return response
    case .undetermined:
      return HTTPResponse(
        text: "Internal Server Error: \(GoFormat.quoted(path)): failed to create "
          + "RequestInfo: unable to determine kind and namespace from url, \(path)\n",
        status: .internalServerError)
    }
  }
}
