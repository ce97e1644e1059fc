import KubernetesCore
import LogHistory
import NIOHTTP1
import PeerViews

/// The destination of an authorized request.
enum Route: Sendable {
  /// A group version that another API server serves.
  case aggregated(AggregatedService)
  /// A path of `RouteTable.paths`, or none at all.
  case nonResource
  /// The built-in `metrics.k8s.io`.
  case resourceMetrics
  /// The history API; `HistoryEndpoint` selects the query.
  case history(HistoryHandler)
  /// A reduced view of Nodes, pods or namespaces.
  case peerView(PeerView)
  /// A built-in or custom resource; `ResourceEndpoint` selects the handler.
  case resource(ResourceInfo)
  /// A resource outside the built-in groups that does not exist.
  case unknownGroup
}

/// Everything that the server serves, over HTTP and in process.
final class RouteTable: Sendable {
  /// The non-resource routes; the first match wins.
  let paths: [PathRoute]
  private let registry: Registry
  private let aggregatedAPIs: AggregatedAPIs
  private let history: HistoryHandler?

  /// - Throws: `APIServerError.configuration` for an extension that is invalid or already routed.
  init(_ handlers: Handlers, extensions: [NonResourceRoute], registry: Registry) throws {
    var paths = [
      PathRoute("/", .plain, handlers.discovery.index),
      PathRoute("/index.html", .plain, handlers.discovery.index),
      PathRoute("/api", .document, handlers.discovery.coreVersions),
      PathRoute("/api/*", .document, handlers.discovery.resourceList),
      PathRoute("/apis", .anyMethod, handlers.discovery.groupList),
      PathRoute("/apis/*", .anyMethod, handlers.discovery.group),
      PathRoute("/apis/*/*", .document, handlers.discovery.resourceList),
      PathRoute("/version", .document, access: .probe, handlers.discovery.version),
      PathRoute("/healthz", .plain, access: .probe, handlers.health.respond),
      PathRoute("/healthz/**", .plain, handlers.health.respond),
      PathRoute("/livez", .plain, access: .probe, handlers.health.respond),
      PathRoute("/livez/**", .plain, handlers.health.respond),
      PathRoute("/readyz", .plain, access: .probe, handlers.health.respond),
      PathRoute("/readyz/**", .plain, handlers.health.respond),
      PathRoute("/metrics", .plain, handlers.metrics.all),
      PathRoute("/metrics/slis", .plain, handlers.metrics.serviceLevelIndicators),
      PathRoute("/statusz", .plain, handlers.diagnostics.status),
      PathRoute("/flagz", .plain, handlers.diagnostics.flags),
      PathRoute("/openapi/v2", .plain, handlers.openAPI.v2),
      PathRoute("/openapi/v3", .plain, handlers.openAPI.v3Index),
      PathRoute("/openapi/v3/**", .plain, handlers.openAPI.v3Document),
      PathRoute("/.well-known/openid-configuration", .document, handlers.issuer.configuration),
      PathRoute("/openid/*/jwks", .document, handlers.issuer.keySet),
    ]
    for route in extensions { paths.append(try handlers.extensions.row(for: route, after: paths)) }
    self.paths = paths
    self.registry = registry
    aggregatedAPIs = handlers.aggregation.apis
    history = handlers.history
  }

  /// - Throws: 404 for an unknown resource of a built-in group.
  func route(for info: RequestInfo) throws(APIStatus) -> Route {
    if let api = aggregatedAPIs.service(of: info), !info.isConnect { return .aggregated(api) }
    guard info.isResource else { return .nonResource }
    if info.group == ResourceMetricsAPI.group, aggregatedAPIs.ownMetrics != nil {
      return .resourceMetrics
    }
    if info.group == HistoryAPI.group, info.version == HistoryAPI.version, let history {
      return .history(history)
    }
    let name = GroupVersionResource(
      group: info.group, version: info.version, resource: info.resource)
    if let view = PeerView(name) { return .peerView(view) }
    do throws(APIStatus) {
      return .resource(try registry.resource(name))
    } catch {
      if registry.catalogue.groups.contains(where: { $0.group == info.group }) { throw error }
      return .unknownGroup
    }
  }

  /// Finds the route of a non-resource path, preferring one that accepts `method`.
  func pathRoute(_ method: HTTPMethod, _ path: String) -> PathRoute? {
    let segments = path.split(separator: "/")
    let canonical = "/" + segments.joined(separator: "/")
    // Repeated slashes are allowed only at the end, and not after the root.
    guard segments.isEmpty ? path == "/" : path.hasPrefix(canonical) else { return nil }
    let matches = paths.filter { $0.matches(segments, hasTrailingSlash: path != canonical) }
    return matches.first { $0.accepts(method) } ?? matches.first
  }

  /// Whether the body of a request is forwarded as it arrives instead of being buffered.
  func streamsBody(_ info: RequestInfo) -> Bool {
    info.isConnect || aggregatedAPIs.service(of: info) != nil
  }

  /// Whether a handler or an aggregated API takes requests for the resource.
  func hasRoute(for info: RequestInfo) -> Bool {
    switch try? route(for: info) {
    case nil, .unknownGroup: false
    default: true
    }
  }

  /// Whether the request's resource and subresource exist.
  func serves(_ info: RequestInfo) -> Bool {
    guard info.isResource,
      let resource = try? registry.resource(
        GroupVersionResource(group: info.group, version: info.version, resource: info.resource))
    else { return false }
    return info.subresource.isEmpty || resource.subresource(info.subresource) != nil
  }

  /// The built-in and custom resources. Each has a route per verb and per verb of a subresource.
  var resources: [ResourceInfo] {
    registry.catalogue.resources + registry.customResources.current().resources
  }
}
