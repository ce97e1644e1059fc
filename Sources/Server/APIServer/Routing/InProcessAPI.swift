import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import NIOHTTP1
import NIOPosix
import Synchronization

/// The API for a component in the server's process.
///
/// Requests pass the same filter chain, route table and handlers as over HTTP, but as values:
/// nothing is serialized unless another server serves the resource.
public struct InProcessAPI: Sendable {
  /// The object or collection that a request addresses.
  public struct Target: Sendable {
    public var resource: GroupVersionResource
    public var namespace: String?
    public var name: String
    public var subresource: String

    public init(
      _ resource: GroupVersionResource, namespace: String?, name: String = "",
      subresource: String = ""
    ) {
      self.resource = resource
      self.namespace = namespace
      self.name = name
      self.subresource = subresource
    }
  }

  /// Receives each denial by the filter chain, with the request's verb and resource.
  public typealias DenialHandler = @Sendable (_ denial: APIStatus, _ request: String) -> Void

  /// The leadership under which a component writes.
  public struct Fencing: Sendable {
    var fence: @Sendable () async throws(APIStatus) -> LeaderFence
    var onRejection: @Sendable () -> Void

    /// - Parameters:
    ///   - fence: Returns the fence for a write, or throws if the component does not lead.
    ///   - onRejection: Called when the store has rejected that fence.
    public init(
      fence: @escaping @Sendable () async throws(APIStatus) -> LeaderFence,
      onRejection: @escaping @Sendable () -> Void
    ) {
      self.fence = fence
      self.onRejection = onRejection
    }
  }

  enum Destination {
    case local(ResourceEndpoint, ResourceRequest)
    case aggregated(AggregatedService)
  }

  /// Watches of aggregated APIs are not followed; their callers relist at this interval.
  private static let relistInterval: Duration = .seconds(30)

  /// The threads on which watchers receive events, for the life of the process. On the HTTP loops a
  /// large batch would delay heartbeats and health checks.
  private static let watchGroups: Mutex<[Int: MultiThreadedEventLoopGroup]> = Mutex([:])

  /// As many loops as serve HTTP. The servers of one process share them.
  private var watchLoops: MultiThreadedEventLoopGroup {
    let count = Array(registry.loops.makeIterator()).count
    return Self.watchGroups.withLock { groups in
      if let group = groups[count] { return group }
      let group = MultiThreadedEventLoopGroup(numberOfThreads: count)
      group.nameThreads("informers")
      groups[count] = group
      return group
    }
  }

  let dispatcher: RequestDispatcher
  let registry: Registry
  let user: UserInfo
  let agent: String
  /// Returns the revision that the current write reacts to.
  let cause: @Sendable () -> Revision
  /// Returns the timer or runtime event that the current write reacts to, in words.
  let reason: @Sendable () -> String
  let onDenial: DenialHandler
  /// Fences every write; nil for a component that runs on all servers.
  public var fencing: Fencing?

  public func get(_ target: Target) async throws(APIStatus) -> JSONValue {
    try await perform("get", .get(resourceVersion: ""), target)
  }

  public func create(_ object: JSONValue, in target: Target) async throws(APIStatus) -> JSONValue {
    try await perform("create", .create(object), target)
  }

  /// Replaces an object. Unlike a PUT, this never creates one.
  public func update(_ target: Target, to object: JSONValue) async throws(APIStatus) -> JSONValue {
    try await perform("update", .update(object, mayCreate: false), target)
  }

  public func patch(_ target: Target, with patch: ObjectPatch, fieldManager: String = "")
    async throws(APIStatus) -> JSONValue
  {
    try await perform("patch", .patch(patch), target, fieldManager: fieldManager)
  }

  public func delete(_ target: Target, options: DeletionOptions) async throws(APIStatus) {
    _ = try await perform("delete", .delete(options), target)
  }

  /// - Parameter transform: Applied to each object as it is parsed.
  public func list(
    _ target: Target, labelSelector: String, fieldSelector: String,
    transform: @Sendable (JSONValue) -> JSONValue = { $0 }
  ) async throws -> (items: [JSONValue], resourceVersion: String) {
    switch try await route("list", target) {
    case .aggregated(let api):
      let query = [("labelSelector", labelSelector), ("fieldSelector", fieldSelector)]
      let list = try await dispatcher.handlers.aggregation.send(
        .GET, target.path(query: query), to: api, as: user)
      return ((list["items"]?.arrayValue ?? []).map(transform), list.meta.resourceVersion)
    case .local(let endpoint, let request):
      let selection = try Self.selection(labelSelector, fieldSelector, request.resource)
      let result = try await dispatcher.handlers.resources.perform(
        .list(selection), endpoint, request)
      guard case .list(let list) = result else { throw APIStatus.methodNotAllowed }
      var items: [JSONValue] = []
      // Objects of one template are neighbours in key order.
      var last: JSONValue = .null
      for object in list.objects {
        last = try (try? JSONValue(parsing: object.bytes, like: last)) ?? object.value()
        items.append(transform(last))
        if items.count.isMultiple(of: 256) { await Task.yield() }
      }
      return (items, String(list.revision))
    }
  }

  /// Watches until the task is cancelled, and calls `receive` with each batch in order.
  ///
  /// - Parameter progress: Called with each store revision through which `receive` has returned.
  /// - Throws: The reason why the watch ended; 410 if the caller must relist.
  public func watch(
    _ target: Target, after resourceVersion: String, labelSelector: String, fieldSelector: String,
    progress: @escaping @Sendable (Revision) -> Void = { _ in },
    receive: @escaping @Sendable ([ObjectChange]) -> Void
  ) async throws {
    guard case .local(_, let request) = try await route("watch", target) else {
      try await Task.sleep(for: Self.relistInterval)
      throw APIStatus(code: 410, reason: "Expired", message: "\(target.resource) must be relisted")
    }
    var selection = try Self.selection(labelSelector, fieldSelector, request.resource)
    selection.resourceVersion = resourceVersion
    try await registry.watch(
      request.resource, namespace: target.namespace, request: WatchRequest(selection: selection),
      loop: watchLoops.next(), progress: progress, receive: receive)
  }

  /// Gets the JSON document at any path, such as discovery or metrics.
  ///
  /// - Parameter path: Percent-encoded, with the query.
  public func read(path: String) async throws(APIStatus) -> JSONValue {
    let request = APIRequest(
      head: HTTPRequestHead(
        version: .http1_1, method: .GET, uri: path, headers: ["Accept": "application/json"]),
      routes: dispatcher.routes)
    let filtered = try await filter(request.info)
    if case .aggregated(let api) = try dispatcher.routes.route(for: request.info) {
      return try await dispatcher.handlers.aggregation.send(.GET, path, to: api, as: user)
    }
    let response = await dispatcher.route(request, filtered)
    var bytes: [UInt8] = []
    switch response.body {
    case .bytes(let all): bytes = all
    case .pieces(let pieces):
      while let piece = pieces.next() { bytes += piece.readableBytesView }
    case .stream, .upgraded: throw .notADocument(path)
    }
    return try JSONValue(response: bytes, status: Int(response.status.code), from: path)
  }

  /// Runs the filter chain for a request without performing it.
  ///
  /// - Throws: 403 if the request would be denied.
  public func authorize(_ verb: String, _ target: Target) throws(APIStatus) {
    var request = FilteredRequest(target.info(verb: verb), inProcessAs: user)
    try dispatcher.filters.precheck(&request)
  }

  private func filter(_ info: RequestInfo) async throws(APIStatus) -> FilteredRequest {
    var request = FilteredRequest(info, inProcessAs: user)
    do throws(APIStatus) {
      try await dispatcher.filters.run(&request)
    } catch {
      onDenial(error, "\(info.verb) \(info.group)/\(info.resource)/\(info.subresource)")
      throw error
    }
    return request
  }

  func route(_ verb: String, _ target: Target, fieldManager: String = "")
    async throws(APIStatus) -> Destination
  {
    let filtered = try await filter(target.info(verb: verb))
    let isRead = verb == "get" || verb == "list" || verb == "watch"
    var fence: LeaderFence?
    if !isRead, let fencing { fence = try await fencing.fence() }
    switch try dispatcher.routes.route(for: filtered.info) {
    case .aggregated(let api):
      if let fence { try await registry.check(fence) }
      return .aggregated(api)
    case .resource(let resource):
      var context = RequestContext(
        user: filtered.user, agent: agent, cause: cause(), fieldManager: fieldManager)
      context.reason = reason()
      context.fence = fence
      context.keepsUnknownFields = registry.configuration.keepsUnknownFields
      return .local(
        try ResourceEndpoint(filtered.info, of: resource),
        ResourceRequest(
          resource: resource, subresource: target.subresource, namespace: target.namespace,
          name: target.name, context: context))
    case .nonResource, .resourceMetrics, .history, .peerView, .unknownGroup: throw .unknownResource
    }
  }

  /// - Returns: The resulting object; null for a deletion.
  private func perform(
    _ verb: String, _ operation: ResourceOperation, _ target: Target, fieldManager: String = ""
  ) async throws(APIStatus) -> JSONValue {
    do throws(APIStatus) {
      return try await dispatch(verb, operation, target, fieldManager: fieldManager)
    } catch {
      // Components copy errors into Events and the log.
      let (resource, subresource) = (target.resource, target.subresource)
      throw reported(error).redacted(
        group: resource.group, resource: resource.resource, subresource: subresource)
    }
  }

  /// Reports a fenced write to the component, and returns the error unchanged.
  func reported(_ error: APIStatus) -> APIStatus {
    if error.message == LeaderFence.rejection.message { fencing?.onRejection() }
    return error
  }

  private func dispatch(
    _ verb: String, _ operation: ResourceOperation, _ target: Target, fieldManager: String
  ) async throws(APIStatus) -> JSONValue {
    switch try await route(verb, target, fieldManager: fieldManager) {
    case .aggregated(let api):
      let form = try operation.httpForm(fieldManager: fieldManager)
      return try await dispatcher.handlers.aggregation.send(
        form.method, target.path(query: form.query), body: form.body, to: api, as: user)
    case .local(let endpoint, let request):
      let result = try await dispatcher.handlers.resources.perform(
        try decoded(operation, endpoint, request.resource), endpoint, request)
      switch result {
      case .object(let object, _):
        // Most callers ignore the result of a write, which the registry has just serialized.
        return verb == "get" ? try object.value() : JSONValue(unreadObject: object.bytes)
      case .unstored(let value), .scale(let value): return value
      case .list, .deletion: return .null
      }
    }
  }

  /// Treats an object as decoding would: defaults its kind and version, which list items lack, and
  /// prunes unknown fields.
  private func decoded(
    _ operation: ResourceOperation, _ endpoint: ResourceEndpoint, _ resource: ResourceInfo
  ) throws(APIStatus) -> ResourceOperation {
    func prune(_ object: inout JSONValue, stored: JSONValue?) -> FieldValidation.Findings {
      FieldValidation.prune(
        &object, resource: resource, stored: stored,
        keepsUnknown: registry.configuration.keepsUnknownFields)
    }
    func typed(_ object: JSONValue) -> JSONValue {
      var object = object
      if object["kind"] == nil { object["kind"] = .string(resource.kind) }
      if object["apiVersion"] == nil { object["apiVersion"] = .string(resource.apiVersion) }
      return object
    }
    func complete(_ object: JSONValue) -> JSONValue {
      var object = typed(object)
      _ = prune(&object, stored: nil)
      return object
    }
    switch (operation, endpoint) {
    case (.create(let object), .object):
      // Objects that a controller makes from one template share its subtrees.
      var object = typed(object)
      try registry.decode(shared: &object, resource, prune)
      return .create(object)
    case (.create(let object), .review):
      return .create(complete(object))
    case (.update(let object, let mayCreate), .object):
      return .update(complete(object), mayCreate: mayCreate)
    default: return operation
    }
  }

  private static func selection(_ labels: String, _ fields: String, _ resource: ResourceInfo)
    throws -> ListSelection
  {
    var selection = ListSelection()
    if !labels.isEmpty { selection.labels = try LabelSelector(parsing: labels) }
    if !fields.isEmpty { selection.fields = try FieldSelector(parsing: fields, resource: resource) }
    return selection
  }
}
