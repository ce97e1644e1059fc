import NIOHTTP1

/// The objects that a request to any Kubernetes API server concerns. Pure.
package struct RequestTarget: Sendable, Hashable {
  /// Such as `list`, `patch` or `deletecollection`.
  package let verb: String
  package let group: String
  package let version: String
  package let resource: String
  package let subresource: String
  /// Empty for a cluster-scoped resource and for all namespaces.
  package let namespace: String
  /// Empty for a collection.
  package let name: String
  /// Whether the query asks for a dry run. A deletion can also ask for one in its body.
  package let isDryRun: Bool

  /// Fails for a path that names no resource.
  package init?(_ method: HTTPMethod, uri: String) {
    let path = uri.prefix { $0 != "?" }
    let query = QueryParameters(parsing: uri[path.endIndex...].dropFirst().utf8)
    let info = RequestInfo(method, String(path), query)
    guard info.isResource else { return nil }
    (verb, group, version, name) = (info.verb, info.group, info.version, info.name)
    (resource, subresource) = (info.resource, info.subresource)
    namespace = info.group.isEmpty && info.resource == "namespaces" ? "" : info.namespace
    isDryRun = !query.all("dryRun").isEmpty
  }
}
