import HTTPRelay
import HTTPServing
import JSONDocument
import KubernetesCore
import KubernetesRules
import NIOHTTP1

/// Forwards requests to the servers of aggregated APIs.
struct AggregationHandler: Sendable {
  let apis: AggregatedAPIs
  let client: AggregationClient

  func forward(
    _ request: APIRequest, _ streamed: StreamedRequest, to api: AggregatedService, user: UserInfo
  ) async -> HTTPResponse {
    let unavailable = HTTPResponse(text: "service unavailable\n", status: .serviceUnavailable)
    guard api.isAvailable, case .open(let endpoints)? = try? client.way(to: api),
      let endpoint = endpoints.randomElement()
    else { return unavailable }
    if let ambiguity = FrontProxyHeaders.ambiguity(in: user) {
      return HTTPResponse(text: ambiguity + "\n", status: .serviceUnavailable)
    }
    // A client that gets a response must find the API in discovery, too.
    if apis.description(of: api) == nil {
      do {
        apis.learn(
          try await client.resources(of: api, from: endpoint), of: api)
      } catch {
        return unavailable
      }
    }
    let backend: Backend
    do {
      backend = try client.backend(endpoint, of: api)
    } catch {
      return HTTPResponse(text: "\(error)\n", status: .internalServerError)
    }
    var request = request
    request.headers = request.headers.without(FrontProxyHeaders.isClaim)
    request.headers.replaceOrAdd(name: "Host", value: backend.authority)
    // Both servers record the same audit ID.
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
        return HTTPResponse(
          text: "the backend attempted to redirect this request, which is not permitted",
          status: .badGateway)
      }
      var response = ReverseProxy.response(exchange, to: request)
      if response.status != .switchingProtocols {
        response.headers.replaceOrAdd(name: "Audit-Id", value: auditID)
      }
      return response
    } catch {
      return HTTPResponse(text: error.status.message + "\n", status: .serviceUnavailable)
    }
  }

  /// Sends a request of this process on behalf of `user`.
  ///
  /// - Parameter path: Percent-encoded, with the query.
  /// - Throws: 503 if the server is unavailable, or the error that it returns.
  func send(
    _ method: HTTPMethod, _ path: String, body: (value: JSONValue, type: String)? = nil,
    to api: AggregatedService, as user: UserInfo
  ) async throws(APIStatus) -> JSONValue {
    guard api.isAvailable, case .open(let endpoints) = try client.way(to: api),
      let endpoint = endpoints.randomElement()
    else { throw .unavailable("the server for \(api.name) is not available") }
    let answer: AggregationClient.Answer
    do {
      answer = try await client.send(
        method, path, body: body?.value, as: user, to: endpoint, of: api,
        headers: body.map { [("Content-Type", $0.type)] } ?? [])
    } catch {
      throw .unavailable(error.message)
    }
    return try JSONValue(response: answer.body, status: answer.status, from: path)
  }

  /// Returns the OpenAPI v3 document of a group version; nil if it is not aggregated.
  func openAPI(group: String, version: String) async -> HTTPResponse? {
    guard let api = apis.service(group: group, version: version) else { return nil }
    guard case .open(let endpoints)? = try? client.way(to: api),
      let endpoint = endpoints.randomElement(),
      let answer = try? await client.get(
        "/openapi/v3/" + OpenAPI.path(group: group, version: version), from: endpoint, of: api)
    else { return HTTPResponse(text: "service unavailable\n", status: .serviceUnavailable) }
    return HTTPResponse(status: .init(statusCode: answer.status), bytes: answer.body)
  }
}
