import JSONDocument
import Keyspace
import KubernetesAPI
import NIOCore
import NIOHTTP1

/// Changes the members of the store on request: takes a body, gives a status and an answer.
public typealias ClusterChange =
  @Sendable (_ body: [UInt8]) async -> (status: Int, body: JSONValue)

extension RequestDispatcher {
  static let rootPaths = [
    "/.well-known/openid-configuration", "/api", "/api/v1", "/apis", "/apis/", "/flagz", "/healthz",
    "/healthz/etcd", "/healthz/log", "/healthz/ping", "/livez", "/livez/etcd", "/livez/log",
    "/livez/ping", "/metrics", "/metrics/slis", "/openapi/v2", "/openapi/v3", "/openid/v1/jwks",
    "/readyz",
    "/readyz/etcd", "/readyz/log", "/readyz/ping", "/readyz/poststarthook/bootstrap",
    "/readyz/serving-certificate", "/statusz", "/taffrail/status", "/version",
  ]

  /// Answers a path that is no resource.
  func answerPath(_ request: APIRequest, _ info: RequestInfo, _ user: UserInfo)
    async throws(APIStatus) -> APIResponse
  {
    if extensions.routes.contains(where: { $0.path == info.path }) {
      return try await extensions.respond(to: request, path: info.path, user: user)
    }
    let segments = info.path.split(separator: "/").map(String.init)
    if segments == ["taffrail", "members"], let clusterChange {
      guard request.method == .POST else { throw .methodNotAllowed }
      let answer = await clusterChange(Array(request.body.readableBytesView))
      return APIResponse(json: answer.body, status: .init(statusCode: answer.status))
    }
    let isExact = info.path.utf8.last != UInt8(ascii: "/") || segments.isEmpty
    // Slashes at the end say nothing, however many there are.
    let inner = segments.isEmpty ? info.path[...] : Self.withoutEnding(info.path)
    guard !inner.contains("//"), isExact || !Self.isPlain(segments) else {
      // What names no group can't be a resource that is missing.
      let isNowhere = info.path.hasPrefix("//") || info.path.hasPrefix("/apis//")
      guard isNowhere || segments.first != "api" && segments.first != "apis" else {
        throw .unknownResource
      }
      return Self.pageNotFound
    }
    let response = try await document(request, segments)
    let isList = segments.first == "apis" && segments.count < 3
    let isRead = request.method == .GET || isList || Self.isPlain(segments)
    guard isRead || response.status != .ok else { throw .methodNotAllowed }
    return response
  }

  private static func withoutEnding(_ path: String) -> Substring {
    var rest = path[...]
    while rest.last == "/" { rest.removeLast() }
    return rest
  }

  /// Whether a path is answered whatever the method, and only as it is written: upstream keeps the
  /// health of a server and the like apart from its API.
  private static func isPlain(_ segments: [String]) -> Bool {
    switch segments.first {
    case nil, "index.html", "healthz", "livez", "readyz", "metrics", "openapi", "statusz", "flagz":
      true
    default: false
    }
  }

  private func document(_ request: APIRequest, _ segments: [String]) async throws(APIStatus)
    -> APIResponse
  {
    let accept = request.headers.first(name: "accept")
    switch (segments.first, segments.count) {
    case (nil, _), ("index.html", 1):
      return APIResponse(json: ["paths": .array(paths.map { .string($0) })])
    case ("api", 1):
      if let format = Discovery.aggregatedFormat(accept: accept) {
        return try aggregated(format, core: true, request)
      }
      return try describe(
        discovery.coreVersions(serverAddress: request.headers.first(name: "host") ?? ""), accept)
    case ("apis", 1):
      if let format = Discovery.aggregatedFormat(accept: accept) {
        return try aggregated(format, core: false, request)
      }
      return try describe(discovery.groupList(), accept)
    case ("apis", 2):
      guard let group = discovery.group(segments[1]) else { return Self.pageNotFound }
      return try describe(group, accept)
    case ("api", 2), ("apis", 3):
      let isCore = segments[0] == "api"
      let list = discovery.resourceList(
        group: isCore ? "" : segments[1], version: segments[isCore ? 1 : 2])
      if let list { return try describe(list, accept, takesRanges: false) }
      if segments[1] == ResourceMetricsAPI.group, segments.last == ResourceMetricsAPI.version,
        registry.aggregated.ownMetrics != nil
      {
        return try describe(ResourceMetricsAPI.resources, accept, takesRanges: false)
      }
      if isCore || registry.catalogue.groups.contains(where: { $0.group == segments[1] }) {
        throw .unknownResource
      }
      return Self.pageNotFound
    case ("api", _), ("apis", _): throw .unknownResource
    case ("version", 1):
      try Self.checkAccept(request, of: "application/json")
      return APIResponse(json: Discovery.version)
    case ("healthz", _), ("livez", _), ("readyz", _):
      return await health(segments, request)
    case ("metrics", 1): return await answerFigures()
    case ("metrics", 2) where segments[1] == "slis":
      return Self.figures([healthFigures.results, healthFigures.counts])
    case ("statusz", 1): return try statusPage.answer(accept: accept)
    case ("flagz", 1): return try flagsPage.answer(accept: accept)
    case ("openapi", 3...) where segments[1] == "v3":
      return await openAPIPart(Array(segments.dropFirst(2)), request)
    case ("openapi", _): return openAPI(segments, accept: accept).tagged(for: request.headers)
    case ("taffrail", 2) where segments[1] == "status":
      return APIResponse(json: await clusterStatus())
    case (".well-known", 2) where segments[1] == "openid-configuration":
      try Self.checkAccept(request, of: "application/json")
      return Self.lasting([
        "issuer": .string(tokens.issuer),
        "jwks_uri": .string(tokens.issuer + "/openid/v1/jwks"),
        "response_types_supported": ["id_token"], "subject_types_supported": ["public"],
        "id_token_signing_alg_values_supported": .array(
          await tokens.algorithms.map { .string($0) }),
      ])
    case ("openid", 3) where segments[2] == "jwks":
      let type = "application/jwk-set+json"
      try Self.checkAccept(request, of: type)
      return Self.lasting(await tokens.keySet, contentType: type)
    default: return Self.pageNotFound
    }
  }

  /// - Throws: 405 for what isn't read, else 406 where a client doesn't take the only form that there is.
  private static func checkAccept(_ request: APIRequest, of type: String) throws(APIStatus) {
    guard request.method == .GET else { throw .methodNotAllowed }
    let accepted = MediaType.list(request.headers.first(name: "accept") ?? "").map(\.type)
    guard accepted.isEmpty || accepted.contains(type) || accepted.contains("*/*") else {
      throw .noRepresentation(type)
    }
  }

  /// What hardly ever changes, and may be kept by others than who asked.
  private static func lasting(_ value: JSONValue, contentType: String = "application/json")
    -> APIResponse
  {
    var response = APIResponse(contentType: contentType, bytes: value.serialized())
    response.headers.add(name: "Cache-Control", value: "public, max-age=3600")
    return response
  }

  var paths: [String] {
    let custom = registry.customResources.current().groups
    let others = registry.aggregated.services.map { (group: $0.group, versions: [$0.version]) }
    let groups = (registry.catalogue.groups.filter { !$0.group.isEmpty } + custom + others)
      .flatMap { group in
        ["/apis/\(group.group)"] + group.versions.map { "/apis/\(group.group)/\($0)" }
      }
    return Set(Self.rootPaths + groups).sorted()
  }

  static let pageNotFound = APIResponse(text: "404 page not found\n", status: .notFound)

  /// What the server says of itself, in the form that was asked for.
  private func describe(_ value: JSONValue, _ accept: String?, takesRanges: Bool = true)
    throws(APIStatus) -> APIResponse
  {
    try encode(
      value,
      Representation(
        accept: accept, hasTable: false, hasMetadata: false, takesRanges: takesRanges))
  }

  private func aggregated(
    _ format: Representation.Format, core: Bool, _ request: APIRequest
  ) throws(APIStatus) -> APIResponse {
    var representation = Representation()
    representation.format = format
    var response = try encode(discovery.aggregated(core: core), representation)
    response.headers.replaceOrAdd(
      name: "Content-Type", value: representation.contentType + Discovery.aggregatedParameters)
    response.headers.add(name: "Cache-Control", value: "public")
    return response.tagged(for: request.headers)
  }
}
