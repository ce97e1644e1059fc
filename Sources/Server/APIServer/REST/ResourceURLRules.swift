import KubernetesCore
import KubernetesRules
import NIOHTTP1

/// The URLs and methods under which kube-apiserver serves a resource.
enum ResourceURLRules {
  /// - Throws: 404 for a URL that the resource does not have, 405 for an unsupported method.
  static func endpoint(_ method: HTTPMethod, _ info: RequestInfo, _ resource: ResourceInfo)
    throws(APIStatus) -> ResourceEndpoint
  {
    if !resource.namespaced, !info.namespace.isEmpty, !resource.isNamespaces {
      throw .unknownResource
    }
    if info.lacksNamespace {
      guard resource.namespaced else { throw .unknownResource }
      guard info.verb == "list" || info.verb == "watch" else {
        throw .badRequest("Namespace parameter required.")
      }
    }
    if resource.namespaced, info.namespace.isEmpty, !info.name.isEmpty { throw .unknownResource }
    if !info.rest.isEmpty, info.subresource != "proxy" { throw .unknownResource }
    if info.isOldWatch, !info.subresource.isEmpty { throw .unknownResource }
    // Reviews and bindings have no names.
    if !info.name.isEmpty, resource.verbs == ["create"] { throw .unknownResource }
    // Only a resource that can be listed has a URL across namespaces.
    if resource.namespaced, info.namespace.isEmpty, !resource.verbs.contains("list") {
      throw .unknownResource
    }
    let endpoint = try ResourceEndpoint(info, of: resource)
    guard method != .HEAD || info.subresource == "proxy", info.verb != "watch" || method == .GET
    else { throw .methodNotAllowed }
    guard info.subresource.isEmpty else { return endpoint }
    let needsName = info.verb == "update" || info.verb == "patch"
    if needsName && info.name.isEmpty || info.verb == "create" && !info.name.isEmpty {
      throw .methodNotAllowed
    }
    // URLs across namespaces are read-only.
    if info.verb == "create" || info.verb == "deletecollection", resource.namespaced,
      info.namespace.isEmpty
    {
      throw .methodNotAllowed
    }
    if ["get", "patch", "delete"].contains(info.verb),
      let problem = NameRules.pathSegment(info.name).first
    {
      throw .badRequest(
        "Name parameter invalid: \(GoFormat.quoted(info.name)): \(problem)")
    }
    return endpoint
  }

  /// Applies the rules in which custom resources differ from built-in ones.
  ///
  /// - Returns: Nil if the custom resource does not exist in the URL's scope.
  static func target(_ info: RequestInfo, _ resource: ResourceInfo) throws(APIStatus)
    -> RequestInfo?
  {
    guard resource.custom != nil else { return info }
    let isAcross = info.verb == "list" || info.verb == "watch"
    guard resource.namespaced ? !info.namespace.isEmpty || isAcross : info.namespace.isEmpty else {
      return nil
    }
    var info = info
    // Segments after the subresource are ignored.
    info.rest = []
    if info.subresource.isEmpty {
      if info.name.isEmpty, info.verb == "update" || info.verb == "patch" {
        throw .badRequest("name must be provided")
      }
      // A create takes the name from the body.
      if info.verb == "create" { info.name = "" }
    } else if let subresource = resource.subresource(info.subresource),
      !subresource.verbs.contains(info.verb)
    {
      throw APIStatus(
        code: 405, reason: "MethodNotAllowed",
        message: "\(info.verb) is not supported on resources of kind \"\(resource.gvr)\"",
        kind: resource.resource, group: resource.group)
    }
    return info
  }
}
