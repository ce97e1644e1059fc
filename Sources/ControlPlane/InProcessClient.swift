import APIServer
import JSONDocument
import KubernetesAPI
import KubernetesClient
import Logging

/// The API for reconcilers in the server's own process: the same path through the registry as
/// over HTTPS, without connections and encodings in between.
public struct InProcessClient: KubernetesClient {
  private let api: APIServer
  private let user: UserInfo
  private let agent: String
  private let denials: DenialLog

  /// - Parameters:
  ///   - user: The identity that RBAC authorizes and that the log records.
  ///   - agent: stands in the log in the place of a User-Agent.
  ///   - logger: Receives the requests that RBAC denies.
  public init(api: APIServer, user: String, agent: String, logger: Logger) {
    self.init(api: api, user: UserInfo(component: user), agent: agent, logger: logger)
  }

  /// Creates a client for an identity with groups of its own.
  public init(api: APIServer, user: UserInfo, agent: String, logger: Logger) {
    self.api = api
    self.user = user
    self.agent = agent
    denials = DenialLog(logger: logger)
  }

  private var registry: Registry { api.registry }

  private var context: RequestContext {
    RequestContext(user: user, agent: agent, cause: WriteContext.cause)
  }

  private func authorize(
    _ verb: String, _ resource: GroupVersionResource, _ namespace: String?, name: String? = nil,
    subresource: String? = nil
  ) throws(APIStatus) {
    do throws(APIStatus) {
      try registry.authorize(
        user, to: verb, resource, subresource: subresource ?? "", namespace: namespace ?? "",
        name: name ?? "")
    } catch {
      denials.record(error, of: "\(verb) \(resource) \(subresource ?? "")")
      throw error
    }
  }

  public func get(_ resource: GroupVersionResource, namespace: String?, name: String)
    async throws -> JSONValue
  {
    try authorize("get", resource, namespace, name: name)
    if api.isAnsweredElsewhere(resource) {
      return try await api.askElsewhere(
        "GET", path: ResourcePath.path(of: resource, namespace: namespace, name: name), as: user)
    }
    let info = try registry.resource(resource)
    return try await registry.get(info, namespace: namespace, name: name).value()
  }

  public func read(path: String) async throws -> JSONValue {
    do throws(APIStatus) {
      return try await api.read(path: path, as: user)
    } catch {
      if error.code == 403 { denials.record(error, of: "read") }
      throw error
    }
  }

  public func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    try authorize("list", resource, namespace)
    if api.isAnsweredElsewhere(resource) {
      let list = try await api.askElsewhere(
        "GET",
        path: ResourcePath.path(
          of: resource, namespace: namespace,
          query: [
            ("labelSelector", options.labelSelector), ("fieldSelector", options.fieldSelector),
          ].filter { !$0.1.isEmpty }), as: user)
      return ObjectList(
        items: list["items"]?.arrayValue ?? [],
        resourceVersion: list.at("metadata", "resourceVersion")?.stringValue ?? "")
    }
    let info = try registry.resource(resource)
    let result = try await registry.list(
      info, namespace: namespace, selection: try selection(info, options))
    return ObjectList(
      items: try result.objects.map { try $0.value() },
      resourceVersion: String(result.revision))
  }

  public func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    try authorize("watch", resource, namespace)
    if api.isAnsweredElsewhere(resource) {
      // Streams of other servers are not followed: after a while their objects are listed anew.
      try await Task.sleep(for: .seconds(30))
      throw APIStatus(code: 410, reason: "Expired", message: "\(resource) must be relisted")
    }
    let info = try registry.resource(resource)
    var selection = try selection(info, options)
    selection.resourceVersion = resourceVersion
    try await registry.watch(
      info, namespace: namespace, request: WatchRequest(selection: selection)
    ) { changes in
      receive(
        changes.compactMap { change in
          WatchEvent.Kind(rawValue: change.kind.rawValue).map {
            WatchEvent(kind: $0, object: change.object)
          }
        })
    }
  }

  public func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue {
    try authorize(
      "create", resource, namespace, name: subresource?.name, subresource: subresource?.subresource)
    let info = try registry.resource(resource)
    var object = object
    if let answer = try registry.answerAccessReview(object, info) { return answer }
    guard let subresource else {
      Self.complete(&object, info)
      return try await registry.create(
        info, namespace: namespace, object: object, context: context
      ).value()
    }
    switch subresource.subresource {
    case "binding":
      try await registry.bind(
        namespace: namespace ?? "", name: subresource.name, binding: object, context: context)
      return object
    case "token" where resource == .serviceAccounts:
      return try await api.token(
        object, of: subresource.name, namespace: namespace ?? "", context: context)
    case "eviction":
      try await registry.evict(
        namespace: namespace ?? "", name: subresource.name, eviction: object, context: context)
      return object
    default:
      throw APIStatus(
        code: 405, reason: "MethodNotAllowed",
        message: "\(resource.resource)/\(subresource.subresource) does not support in-process create")
    }
  }

  public func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue {
    try authorize("update", resource, namespace, name: name, subresource: subresource)
    let info = try registry.resource(resource)
    var object = object
    switch subresource {
    case "finalize":
      return try await registry.finalize(name: name, object: object, context: context).value()
    case "scale":
      return try await registry.scale(
        info, namespace: namespace, name: name, scale: object, context: context)
    default:
      Self.complete(&object, info)
      return try await registry.update(
        info, namespace: namespace, name: name, object: object,
        subresource: subresource ?? "", context: context
      ).value()
    }
  }

  public func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue {
    try authorize("patch", resource, namespace, name: name, subresource: subresource)
    if api.isAnsweredElsewhere(resource) {
      return try await api.askElsewhere(
        "PATCH",
        path: ResourcePath.path(
          of: resource, namespace: namespace, name: name, subresource: subresource),
        as: user, body: patch, contentType: type.rawValue)
    }
    let info = try registry.resource(resource)
    let change: ObjectPatch =
      switch type {
      case .json: .json(patch)
      case .merge: .merge(patch)
      case .strategicMerge: .strategicMerge(patch)
      }
    return try await registry.patch(
      info, namespace: namespace, name: name, patch: change, subresource: subresource ?? "",
      context: context
    ).value()
  }

  public func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue {
    try authorize("patch", resource, namespace, name: name)
    if api.isAnsweredElsewhere(resource) {
      return try await api.askElsewhere(
        "PATCH",
        path: ResourcePath.applyPath(
          of: resource, namespace: namespace, name: name, manager: manager),
        as: user, body: configuration, contentType: ResourcePath.applyType)
    }
    var context = context
    context.fieldManager = manager
    return try await registry.apply(
      registry.resource(resource), namespace: namespace, name: name, configuration: configuration,
      force: true, context: context
    ).object.value()
  }

  public func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws {
    try authorize("delete", resource, namespace, name: name)
    if api.isAnsweredElsewhere(resource) {
      _ = try await api.askElsewhere(
        "DELETE", path: ResourcePath.path(of: resource, namespace: namespace, name: name),
        as: user, body: options.json)
      return
    }
    let info = try registry.resource(resource)
    _ = try await registry.delete(
      info, namespace: namespace, name: name,
      options: DeletionOptions(
        gracePeriodSeconds: options.gracePeriodSeconds.map(Int64.init),
        propagationPolicy: options.propagationPolicy, preconditionUID: options.preconditionUID,
        preconditionResourceVersion: options.preconditionResourceVersion), context: context)
  }

  private func selection(_ info: ResourceInfo, _ options: ListOptions) throws -> ListSelection {
    var selection = ListSelection()
    if !options.labelSelector.isEmpty {
      selection.labels = try LabelSelector(parsing: options.labelSelector)
    }
    if !options.fieldSelector.isEmpty {
      selection.fields = try FieldSelector(parsing: options.fieldSelector, resource: info)
    }
    return selection
  }

  /// Objects from lists lack kind and apiVersion, as everywhere in the API.
  private static func complete(_ object: inout JSONValue, _ info: ResourceInfo) {
    if object["kind"] == nil { object["kind"] = .string(info.kind) }
    if object["apiVersion"] == nil { object["apiVersion"] = .string(info.apiVersion) }
    FieldValidation.prune(&object, resource: info)
  }
}
