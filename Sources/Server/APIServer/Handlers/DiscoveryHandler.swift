import HTTPServing
import JSONDocument
import KubernetesCore
import NIOHTTP1

/// Serves the index of paths, the version, and discovery of groups, versions and resources.
struct DiscoveryHandler: Sendable {
  private static let rootPaths: [String] = [
    "/.well-known/openid-configuration", "/api", "/api/v1", "/apis", "/apis/", "/flagz", "/healthz",
    "/healthz/etcd", "/healthz/log", "/healthz/ping", "/livez", "/livez/etcd", "/livez/log",
    "/livez/ping", "/metrics", "/metrics/slis", "/openapi/v2", "/openapi/v3", "/openid/v1/jwks",
    "/readyz",
    "/readyz/etcd", "/readyz/log", "/readyz/ping", "/readyz/poststarthook/bootstrap",
    "/readyz/serving-certificate", "/statusz", "/taffrail/status", "/version",
  ]

  let registry: Registry
  let aggregatedAPIs: AggregatedAPIs
  let servesHistory: Bool

  var paths: [String] {
    let custom = registry.customResources.current().groups
    let others = (aggregatedAPIs.services + (servesHistory ? [.history] : [])).map {
      (group: $0.group, versions: [$0.version])
    }
    let groups = (registry.catalogue.groups.filter { !$0.group.isEmpty } + custom + others)
      .flatMap { group in
        ["/apis/\(group.group)"] + group.versions.map { "/apis/\(group.group)/\($0)" }
      }
    return Set(Self.rootPaths + groups).sorted()
  }

  private var discovery: Discovery {
    var aggregated = aggregatedAPIs.services.map { api in
      Discovery.Aggregated(
        api: api, resources: aggregatedAPIs.description(of: api)?.resources)
    }
    if let metrics = aggregatedAPIs.ownMetrics {
      aggregated.append(.init(api: metrics, resources: ResourceMetricsAPI.resources))
    }
    if servesHistory {
      aggregated.append(.init(api: .history, resources: HistoryEndpoint.resourceList))
    }
    return Discovery(
      catalogue: registry.catalogue, custom: registry.customResources.current(),
      aggregated: aggregated)
  }

  func index(_ request: PathRequest) -> HTTPResponse {
    HTTPResponse(json: ["paths": .array(paths.map { .string($0) })])
  }

  func version(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    try request.checkAccept("application/json")
    return HTTPResponse(json: Discovery.version)
  }

  func coreVersions(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    if let response = try aggregated(request, isCore: true) { return response }
    let host = request.http.headers.first(name: "host") ?? ""
    return try encode(discovery.coreVersions(serverAddress: host), request)
  }

  func groupList(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    if let response = try aggregated(request, isCore: false) { return response }
    return try encode(discovery.groupList(), request)
  }

  /// Serves `/apis/GROUP`.
  func group(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    guard let group = discovery.group(request.segments[1]) else { return .pageNotFound }
    return try encode(group, request)
  }

  /// Serves `/api/VERSION` and `/apis/GROUP/VERSION`.
  func resourceList(_ request: PathRequest) throws(APIStatus) -> HTTPResponse {
    let segments = request.segments
    let (group, version) = segments[0] == "api" ? ("", segments[1]) : (segments[1], segments[2])
    if servesHistory, "/apis/\(group)/\(version)" == AggregatedService.history.path {
      return try encode(HistoryEndpoint.resourceList, request, takesRanges: false)
    }
    if let list = discovery.resourceList(group: group, version: version) {
      return try encode(list, request, takesRanges: false)
    }
    if group == ResourceMetricsAPI.group, version == ResourceMetricsAPI.version,
      aggregatedAPIs.ownMetrics != nil
    {
      return try encode(ResourceMetricsAPI.resources, request, takesRanges: false)
    }
    if group.isEmpty || registry.catalogue.groups.contains(where: { $0.group == group }) {
      throw .unknownResource
    }
    return .pageNotFound
  }

  private func encode(_ value: JSONValue, _ request: PathRequest, takesRanges: Bool = true)
    throws(APIStatus) -> HTTPResponse
  {
    try ResponseEncoder.encode(
      value,
      Representation(
        accept: request.accept, hasTable: false, hasMetadata: false, takesRanges: takesRanges))
  }

  /// Returns aggregated discovery, or nil if the client does not ask for it.
  private func aggregated(_ request: PathRequest, isCore: Bool) throws(APIStatus) -> HTTPResponse? {
    guard let format = Discovery.aggregatedFormat(accept: request.accept) else { return nil }
    var representation = Representation()
    representation.format = format
    var response = try ResponseEncoder.encode(discovery.aggregated(core: isCore), representation)
    response.headers.replaceOrAdd(
      name: "Content-Type", value: representation.contentType + Discovery.aggregatedParameters)
    response.headers.add(name: "Cache-Control", value: "public")
    return response.tagged(for: request.http.headers)
  }
}
