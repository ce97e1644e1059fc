import JSONDocument
import KubernetesCore

/// Performs decoded operations on resources, for HTTP and the in-process client alike.
final class ResourceHandler: Sendable {
  private static let success: JSONValue = [
    "kind": "Status", "apiVersion": "v1", "metadata": [:], "status": "Success", "code": 201,
  ]

  private let registry: Registry
  private let reviews: ReviewHandler
  private let tokenRequests: TokenRequestHandler
  private let fork: (any ForkDelegate)?

  init(
    registry: Registry, reviews: ReviewHandler, tokenRequests: TokenRequestHandler,
    fork: (any ForkDelegate)? = nil
  ) {
    self.fork = fork
    self.registry = registry
    self.reviews = reviews
    self.tokenRequests = tokenRequests
  }

  func perform(
    _ operation: ResourceOperation, _ endpoint: ResourceEndpoint, _ request: ResourceRequest
  ) async throws(APIStatus) -> ResourceResult {
    do throws(APIStatus) {
      return try await dispatch(operation, endpoint, request)
    } catch {
      if let fork, let write = RejectedWrite(operation, request, error) { fork.record(write) }
      throw error
    }
  }

  private func dispatch(
    _ operation: ResourceOperation, _ endpoint: ResourceEndpoint, _ request: ResourceRequest
  ) async throws(APIStatus) -> ResourceResult {
    if case .object = endpoint { return try await object(operation, request) }
    let (namespace, name, context) = (request.namespace ?? "", request.name, request.context)
    switch (endpoint, operation) {
    case (.scale, _):
      return .scale(try Scale.of(try await scale(operation, request).value(), request.resource))
    case (.binding, .create(let binding)):
      try await registry.bind(
        namespace: namespace, name: request.subresource.isEmpty ? nil : name, binding: binding,
        context: context)
      return .unstored(Self.success)
    case (.eviction, .create(let eviction)):
      try await registry.evict(
        namespace: namespace, name: name, eviction: eviction, context: context)
      return .unstored(Self.success)
    case (.token, .create(let body)):
      return .unstored(
        try await tokenRequests.create(body, account: name, namespace: namespace, context))
    case (.review(let kind), .create(let review)):
      return .unstored(try await reviews.create(review, kind, request))
    case (.componentStatus, _): return try await componentStatus(operation, request)
    default: throw .methodNotAllowed
    }
  }

  private func object(_ operation: ResourceOperation, _ request: ResourceRequest)
    async throws(APIStatus) -> ResourceResult
  {
    let (namespace, name) = (request.namespace, request.name)
    switch operation {
    case .get(let version):
      return .object(
        try await registry.get(
          request.resource, namespace: namespace, name: name, resourceVersion: version))
    case .list(let selection):
      return .list(
        try await registry.list(request.resource, namespace: namespace, selection: selection))
    case .create(let object):
      let created = try await registry.create(
        request.resource, namespace: namespace, object: object, context: request.context)
      return .object(created, isCreated: true)
    case .update(let object, mayCreate: true) where request.subresource.isEmpty:
      let result = try await registry.updateOrCreate(
        request.resource, namespace: namespace, name: name, object: object,
        context: request.context)
      return .object(result.object, isCreated: result.isCreated)
    case .update(let object, _):
      return .object(
        try await registry.update(
          request.resource, namespace: namespace, name: name, object: object,
          subresource: request.subresource, context: request.context))
    case .patch(.apply(let configuration, let force)) where request.subresource.isEmpty:
      let result = try await registry.apply(
        request.resource, namespace: namespace, name: name, configuration: configuration,
        force: force, context: request.context)
      return .object(result.object, isCreated: result.isCreated)
    case .patch(let patch):
      return .object(
        try await registry.patch(
          request.resource, namespace: namespace, name: name, patch: patch,
          subresource: request.subresource, context: request.context))
    case .delete(let options):
      let result = try await registry.delete(
        request.resource, namespace: namespace, name: name, options: options,
        context: request.context)
      // Only the deprecated `orphanDependents: false` gets 202 for a pending deletion.
      return .deletion(result, isAccepted: !result.isGone && options.orphanDependents == false)
    case .deleteCollection(let selection, let options):
      return .list(
        try await registry.deleteCollection(
          request.resource, namespace: namespace, selection: selection, options: options,
          context: request.context))
    }
  }

  /// Reads or changes the scale of an object, and returns the object.
  private func scale(_ operation: ResourceOperation, _ request: ResourceRequest)
    async throws(APIStatus) -> StoredObject
  {
    let (resource, context) = (request.resource, request.context)
    let (namespace, name) = (request.namespace, request.name)
    switch operation {
    case .get: return try await registry.get(resource, namespace: namespace, name: name)
    case .update(let scale, _):
      return try await registry.scale(
        resource, namespace: namespace, name: name, context: context, verb: "update"
      ) { (_: JSONValue) throws(APIStatus) in scale }
    case .patch(.apply(let configuration, let force)):
      return try await registry.applyScale(
        resource, namespace: namespace, name: name, configuration: configuration, force: force,
        context: context)
    case .patch(let patch):
      return try await registry.scale(
        resource, namespace: namespace, name: name, context: context, verb: "patch"
      ) { (current: JSONValue) throws(APIStatus) in
        try patch.apply(toScale: current, context: context)
      }
    default: throw .methodNotAllowed
    }
  }

  private func componentStatus(_ operation: ResourceOperation, _ request: ResourceRequest)
    async throws(APIStatus) -> ResourceResult
  {
    var result = try await registry.componentStatuses(request.resource)
    guard case .list(let selection) = operation else {
      let key = registry.key(request.resource, namespace: nil, name: request.name)
      guard let object = result.objects.first(where: { $0.key == key }) else {
        throw .notFound(GroupVersionResource(resource: "componentstatus"), name: request.name)
      }
      return .object(object)
    }
    var selected: [StoredObject] = []
    for object in result.objects where selection.matches(try object.value(), request.resource) {
      selected.append(object)
    }
    result.objects = selected
    return .list(result)
  }
}
