import HTTPRelay
import JSONDocument
import Keyspace
import KubernetesCore
import NIOCore
import NIOHTTP1

/// Reaches aggregated APIs, with this server's certificate as a front proxy.
struct AggregationClient: Sendable {
  /// Why an API did not answer as it must.
  struct Failure: Error {
    var message: String
  }

  struct Answer: Sendable {
    var status: Int
    var headers: HTTPHeaders
    var body: [UInt8]
  }

  /// What this server is to all of them when it asks for itself.
  private static let own = UserInfo(name: "system:kube-aggregator", groups: ["system:masters"])
  /// Of a Swagger document of thousands of types.
  private static let maximumAnswerBytes = 64 << 20

  let registry: Registry
  let contexts: TLSContexts
  let certificatePath: String
  let keyPath: String
  var tunnels: PodTunnels?

  /// Where an API may be reached now.
  func way(to api: AggregatedService) throws(APIStatus) -> ServiceAvailability.Way {
    let services = try registry.resource(.services)
    let key = registry.key(services, namespace: api.namespace, name: api.service)
    let entry = registry.store.current().get(key)
    var service: JSONValue?
    if let entry { service = try ObjectCodec.parse(entry.value, key: key) }
    return ServiceAvailability.way(
      to: api, service: service,
      slices: try registry.endpointSlices(of: api.service, namespace: api.namespace))
  }

  /// - Throws: where the certificates can't be read.
  func backend(_ endpoint: ServiceEndpoints.Endpoint, of api: AggregatedService) throws -> Backend {
    let peer = TLSContexts.Peer(
      authorities: api.authorities, isVerified: api.isVerified, certificatePath: certificatePath,
      keyPath: keyPath)
    var backend = Backend(
      host: endpoint.address, port: endpoint.port,
      tls: try contexts.tls(for: peer, serverName: api.serverName))
    backend.tunnel = try tunnels?.tunnel(to: endpoint.address, on: endpoint.nodeName)
    return backend
  }

  /// What an API has: its APIResourceList; nil where it answers with something else.
  func resources(of api: AggregatedService, from endpoint: ServiceEndpoints.Endpoint)
    async throws(Failure) -> JSONValue?
  {
    let answer = try await get(api.path, from: endpoint, of: api)
    guard (200..<400).contains(answer.status) else {
      let place = "https://\(endpoint.authority)\(api.path)"
      throw Failure(
        message: "failing or missing response from \(place): bad status from \(place): "
          + "\(answer.status)")
    }
    return try? JSONValue(parsing: answer.body)
  }

  /// Asks an API for something about itself.
  func get(
    _ path: String, from endpoint: ServiceEndpoints.Endpoint, of api: AggregatedService,
    headers: [(name: String, value: String)] = []
  ) async throws(Failure) -> Answer {
    try await send(.GET, path, to: endpoint, of: api, headers: headers)
  }

  /// - Parameters:
  ///   - body: JSON; its type is among the headers.
  ///   - user: The identity that the API is to authorize; nil for this server's own.
  func send(
    _ method: HTTPMethod, _ path: String, body: JSONValue? = nil, as user: UserInfo? = nil,
    to endpoint: ServiceEndpoints.Endpoint, of api: AggregatedService,
    headers: [(name: String, value: String)] = []
  ) async throws(Failure) -> Answer {
    let place = "https://\(endpoint.authority)\(path)"
    let backend: Backend
    do {
      backend = try self.backend(endpoint, of: api)
    } catch {
      throw Failure(message: "the certificates for \(place) cannot be used: \(error)")
    }
    var head = HTTPRequestHead(version: .http1_1, method: method, uri: path)
    head.headers = [
      "Host": backend.authority, "User-Agent": "kube-aggregator", "Accept": "application/json",
    ]
    for (name, value) in headers + FrontProxyHeaders.headers(of: user ?? Self.own) {
      head.headers.add(name: name, value: value)
    }
    let bytes = body.map { ByteBuffer(bytes: $0.serialized()) }
    if let bytes { head.headers.add(name: "Content-Length", value: "\(bytes.readableBytes)") }
    let verb = method.rawValue.prefix(1) + method.rawValue.dropFirst().lowercased()
    do {
      let exchange = try await BackendExchange.begin(
        head, body: bytes.map { .bytes($0) } ?? .none, to: backend, on: registry.loops.next(),
        timeout: .seconds(5))
      let body = try await exchange.decodedBody(limit: Self.maximumAnswerBytes)
      return Answer(
        status: Int(exchange.head.status.code), headers: exchange.head.headers, body: body)
    } catch {
      throw Failure(
        message: "failing or missing response from \(place): \(verb) \(GoFormat.quoted(place)): "
          + "\(error)")
    }
  }
}
