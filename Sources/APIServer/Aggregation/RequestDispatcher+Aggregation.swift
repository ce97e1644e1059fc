import HTTPRelay
import JSONDocument
import KubernetesAPI
import NIOHTTP1

extension RequestDispatcher {
  /// Passes a request on to the server that answers for its group and version.
  func answerAggregated(
    _ request: APIRequest, _ streamed: StreamedRequest, api: AggregatedService, user: UserInfo
  ) async -> APIResponse {
    let unavailable = APIResponse(text: "service unavailable\n", status: .serviceUnavailable)
    guard api.isAvailable, case .open(let endpoints)? = try? aggregation.way(to: api),
      let endpoint = endpoints.randomElement()
    else { return unavailable }
    // Only another server may have reached it so far. Whoever is answered finds it in discovery, too.
    if registry.aggregated.description(of: api) == nil {
      do {
        registry.aggregated.learn(
          try await aggregation.resources(of: api, from: endpoint), of: api)
      } catch {
        return unavailable
      }
    }
    let backend: Backend
    do {
      backend = try aggregation.backend(endpoint, of: api)
    } catch {
      return APIResponse(text: "\(error)\n", status: .internalServerError)
    }
    var request = request
    request.headers = request.headers.without(FrontProxyHeaders.isClaim)
    request.headers.replaceOrAdd(name: "Host", value: backend.authority)
    // Both servers are to know the request by one name.
    let auditID = request.headers.first(name: "Audit-ID") ?? Identifier.uuid()
    request.headers.replaceOrAdd(name: "Audit-ID", value: auditID)
    let route = ReverseProxy.Route(
      backend: backend, target: streamed.uri, headers: FrontProxyHeaders.headers(of: user))
    do throws(ReverseProxy.Failure) {
      let exchange = try await ReverseProxy.begin(request, streamed, to: route)
      // Clients would follow a redirect with their credentials (CVE-2022-3172).
      if (300..<400).contains(exchange.head.status.code),
        exchange.head.headers.contains(name: "location")
      {
        exchange.cancel()
        return APIResponse(
          text: "the backend attempted to redirect this request, which is not permitted",
          status: .badGateway)
      }
      var response = ReverseProxy.response(exchange, to: request)
      if response.status != .switchingProtocols {
        response.headers.replaceOrAdd(name: "Audit-Id", value: auditID)
      }
      return response
    } catch {
      return APIResponse(text: error.status.message + "\n", status: .serviceUnavailable)
    }
  }

  /// The OpenAPI v3 document of a group and version that another server answers for.
  func aggregatedOpenAPI(group: String, version: String) async -> APIResponse? {
    guard let api = registry.aggregated.service(group: group, version: version) else { return nil }
    guard case .open(let endpoints)? = try? aggregation.way(to: api),
      let endpoint = endpoints.randomElement(),
      let answer = try? await aggregation.get(
        "/openapi/v3/" + OpenAPI.path(group: group, version: version), from: endpoint, of: api)
    else { return APIResponse(text: "service unavailable\n", status: .serviceUnavailable) }
    return APIResponse(status: .init(statusCode: answer.status), bytes: answer.body)
  }
}
