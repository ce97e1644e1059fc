import JSONDocument
import KubernetesCore

/// A client that reads the store replica of its own process. Informers use these forms of list and
/// watch if their client has them.
public protocol ReplicaClient: KubernetesClient {
  /// Lists objects and transforms each as it is parsed, so that the full trees are never all in
  /// memory.
  func list(
    _ resource: GroupVersionResource, namespace: String?, options: ListOptions,
    transform: @Sendable (JSONValue) -> JSONValue
  ) async throws -> ObjectList

  /// Watches, and calls `progress` with each store revision through which `receive` has returned
  /// for all events. Writes to any resource advance it. `progress` must not block.
  func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void,
    progress: @escaping @Sendable (UInt64) -> Void
  ) async throws
}
