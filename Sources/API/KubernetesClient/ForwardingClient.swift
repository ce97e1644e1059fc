import JSONDocument
import KubernetesCore

/// A client that passes the requests that it does not implement to another.
package protocol ForwardingClient: KubernetesClient {
  var base: any KubernetesClient { get }
}

extension ForwardingClient {
  package func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    try await base.list(resource, namespace: namespace, options: options)
  }

  package func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    try await base.watch(
      resource, namespace: namespace, after: resourceVersion, options: options, receive: receive)
  }

  package func get(_ resource: GroupVersionResource, namespace: String?, name: String) async throws
    -> JSONValue
  {
    try await base.get(resource, namespace: namespace, name: name)
  }

  package func read(path: String) async throws -> JSONValue { try await base.read(path: path) }

  package func create(
    _ resource: GroupVersionResource, namespace: String?, object: JSONValue,
    subresource: (name: String, subresource: String)?
  ) async throws -> JSONValue {
    try await base.create(resource, namespace: namespace, object: object, subresource: subresource)
  }

  package func update(
    _ resource: GroupVersionResource, namespace: String?, name: String, object: JSONValue,
    subresource: String?
  ) async throws -> JSONValue {
    try await base.update(
      resource, namespace: namespace, name: name, object: object, subresource: subresource)
  }

  package func patch(
    _ resource: GroupVersionResource, namespace: String?, name: String, patch: JSONValue,
    type: PatchType, subresource: String?
  ) async throws -> JSONValue {
    try await base.patch(
      resource, namespace: namespace, name: name, patch: patch, type: type, subresource: subresource
    )
  }

  package func apply(
    _ resource: GroupVersionResource, namespace: String?, name: String, configuration: JSONValue,
    manager: String
  ) async throws -> JSONValue {
    try await base.apply(
      resource, namespace: namespace, name: name, configuration: configuration, manager: manager)
  }

  package func delete(
    _ resource: GroupVersionResource, namespace: String?, name: String, options: DeleteOptions
  ) async throws {
    try await base.delete(resource, namespace: namespace, name: name, options: options)
  }
}
