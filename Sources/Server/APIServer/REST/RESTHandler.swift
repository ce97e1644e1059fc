import HTTPServing
import KubernetesCore
import NIOHTTP1
import UserText

/// Serves resources over HTTP: decodes a request, calls its handler and encodes the result.
final class RESTHandler: Sendable {
  private let decoder: RequestDecoder
  let encoder: ResponseEncoder
  private let resources: ResourceHandler
  private let watches: WatchHandler
  private let logs: PodLogHandler
  private let connections: ConnectHandler

  init(
    registry: Registry, resources: ResourceHandler, watches: WatchHandler, logs: PodLogHandler,
    connections: ConnectHandler
  ) {
    decoder = RequestDecoder(registry: registry)
    encoder = ResponseEncoder(registry: registry)
    self.resources = resources
    self.watches = watches
    self.logs = logs
    self.connections = connections
  }

  func respond(to request: APIRequest, _ filtered: FilteredRequest, for resource: ResourceInfo)
    async throws(APIStatus) -> HTTPResponse
  {
    guard let info = try ResourceURLRules.target(filtered.info, resource) else {
      return .pageNotFound
    }
    let endpoint = try ResourceURLRules.endpoint(request.method, info, resource)
    var context = RequestContext(
      user: filtered.user, impersonator: filtered.impersonator,
      agent: String(request.userAgent.prefix(256)))
    context.audit = request.audit?.annotations
    context.keepsUnknownFields = decoder.registry.configuration.keepsUnknownFields
    if resource.deprecation != nil { context.audit?.add("k8s.io/deprecated", "true") }
    var response: HTTPResponse
    if endpoint == .connect {
      // The headers and the query are the backend's, so they are not decoded as options.
      guard let streamed = request.streamed else { throw .notADocument(info.path) }
      response = try await connections.respond(
        to: ConnectCall(
          request: request, streamed: streamed, info: info, resource: resource, context: context))
    } else {
      var call = try ResourceCall(request, info, resource, context: context)
      do throws(APIStatus) {
        response = try await respond(to: &call, endpoint)
      } catch {
        // An error response carries the warnings, too.
        response = ResponseEncoder.failure(error, request)
      }
    }
    for warning in context.warnings.shown {
      let text = Escaping.doubleQuote.apply(to: warning)
      response.headers.add(name: "Warning", value: "299 - \"\(text)\"")
    }
    return response
  }

  private func respond(to call: inout ResourceCall, _ endpoint: ResourceEndpoint)
    async throws(APIStatus) -> HTTPResponse
  {
    if endpoint == .log { return try await logs.respond(to: call) }
    if call.info.verb == "watch" { return try await watches.respond(to: call) }
    let operation = try await decoder.operation(of: &call, endpoint)
    call.request.audit?.record(operation, of: call)
    if case .list(let selection) = operation, endpoint == .object,
      let response = try await encoder.wholeList(call, selection)
    {
      return response
    }
    let request = ResourceRequest(
      resource: call.resource, subresource: call.info.subresource, namespace: call.namespace,
      name: call.info.name, context: call.context)
    return try await encoder.respond(resources.perform(operation, endpoint, request), call)
  }
}
