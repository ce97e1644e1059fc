import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOCore
import Synchronization

/// A client whose lists and watches of some resources appear empty. The server does all its work
/// for them, but the responses are read without being parsed or kept.
struct DiscardingClient: KubernetesClient {
  var base: HTTPSClient
  var discarded: Set<GroupVersionResource>

  func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    guard discarded.contains(resource) else {
      return try await base.list(resource, namespace: namespace, options: options)
    }
    var token: String?
    while true {
      let head = Mutex(ListHead())
      let query = [
        ("labelSelector", options.labelSelector), ("fieldSelector", options.fieldSelector),
        ("limit", String(base.options.pageSize)), ("continue", token ?? ""),
      ].filter { !$0.1.isEmpty }
      // Thousands of nodes list at once, and their pages would not fit in memory.
      try await base.stream(
        path: ResourcePath.path(of: resource, namespace: namespace, query: query),
        timeoutSeconds: base.options.requestTimeoutSeconds
      ) { chunk in head.withLock { $0.append(chunk) } }
      guard let metadata = head.withLock({ $0.metadata }),
        let version = metadata["resourceVersion"]?.stringValue
      else {
        let list = try await base.list(resource, namespace: namespace, options: options)
        return ObjectList(items: [], resourceVersion: list.resourceVersion)
      }
      token = metadata["continue"]?.stringValue
      if token?.isEmpty ?? true { return ObjectList(items: [], resourceVersion: version) }
    }
  }

  /// For a discarded resource, `receive` gets one bookmark when the watch ends.
  func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    guard discarded.contains(resource) else {
      return try await base.watch(
        resource, namespace: namespace, after: resourceVersion, options: options, receive: receive)
    }
    let tail = Mutex(WatchTail())
    defer {
      if let bookmark = tail.withLock({ $0.bookmark }) { receive([bookmark]) }
    }
    try await base.watchBytes(
      resource, namespace: namespace, after: resourceVersion, options: options
    ) { buffer in
      buffer?.withUnsafeReadableBytes { chunk in tail.withLock { $0.append(chunk) } }
    }
    if let failure = tail.withLock({ $0.failure }) { throw failure }
  }

  func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  {
    try await base.get(resource, namespace: namespace, name: name)
  }

  func read(path: String) async throws -> JSONValue { try await base.read(path: path) }

  func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue {
    try await base.create(resource, namespace: namespace, object: object, subresource: subresource)
  }

  func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue {
    try await base.update(
      resource, namespace: namespace, name: name, object: object, subresource: subresource)
  }

  func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue {
    try await base.patch(
      resource, namespace: namespace, name: name, patch: patch, type: type, subresource: subresource
    )
  }

  func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue {
    try await base.apply(
      resource, namespace: namespace, name: name, configuration: configuration, manager: manager)
  }

  func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws {
    try await base.delete(resource, namespace: namespace, name: name, options: options)
  }
}
