import KubernetesCore
import KubernetesRules

/// The resource rows of the route table: the handler of a resource or subresource.
enum ResourceEndpoint: Sendable, Equatable {
  /// The generic verbs, on the object or on a part of it such as `status`.
  case object
  case scale
  case binding
  case eviction
  case token
  case review(ReviewHandler.Kind)
  case componentStatus
  case log
  /// A stream into a pod, or a proxy.
  case connect

  /// The resources that are not stored.
  private static let resources: [String: ResourceEndpoint] = [
    "bindings": .binding,
    "componentstatuses": .componentStatus,
    "selfsubjectreviews.authentication.k8s.io": .review(.selfSubject),
    "tokenreviews.authentication.k8s.io": .review(.token),
    "selfsubjectaccessreviews.authorization.k8s.io": .review(.selfAccess),
    "selfsubjectrulesreviews.authorization.k8s.io": .review(.selfRules),
    "subjectaccessreviews.authorization.k8s.io": .review(.access),
    "localsubjectaccessreviews.authorization.k8s.io": .review(.access),
  ]

  /// The methods that proxies forward, as `RequestInfo` names them.
  private static let proxiedVerbs: [String] = [
    "get", "create", "update", "patch", "delete", "options",
  ]

  /// - Throws: 404 for an unknown subresource, 405 for a verb that the catalogue does not list.
  init(_ info: RequestInfo, of resource: ResourceInfo) throws(APIStatus) {
    guard !info.subresource.isEmpty else {
      guard resource.verbs.contains(info.verb) else { throw .methodNotAllowed }
      self = Self.resources[resource.groupResource] ?? .object
      return
    }
    guard let subresource = resource.subresource(info.subresource) else {
      throw resource.custom == nil ? .unknownResource : .notFound(resource.gvr, name: info.name)
    }
    let verbs = info.subresource == "proxy" ? Self.proxiedVerbs : subresource.verbs
    guard verbs.contains(info.verb) else { throw .methodNotAllowed }
    self =
      switch resource.handler(of: info.subresource) {
      case .object: .object
      case .scale: .scale
      case .binding: .binding
      case .eviction: .eviction
      case .token: .token
      case .log: .log
      case .connect: .connect
      }
  }
}
