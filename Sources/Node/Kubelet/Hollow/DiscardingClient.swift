import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOCore
import Synchronization

/// A client whose lists and watches of some resources appear empty. The server does all its work
/// for them, but the responses are read without being parsed or kept.
struct DiscardingClient: ForwardingClient {
  var https: HTTPSClient
  var discarded: Set<GroupVersionResource>

  var base: any KubernetesClient { https }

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
        ("limit", String(https.options.pageSize)), ("continue", token ?? ""),
      ].filter { !$0.1.isEmpty }
      // Thousands of nodes list at once, and their pages would not fit in memory.
      try await https.stream(
        path: ResourcePath.path(of: resource, namespace: namespace, query: query),
        timeoutSeconds: https.options.requestTimeoutSeconds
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
    try await https.watchBytes(
      resource, namespace: namespace, after: resourceVersion, options: options
    ) { buffer in
      buffer?.withUnsafeReadableBytes { chunk in tail.withLock { $0.append(chunk) } }
    }
    if let failure = tail.withLock({ $0.failure }) { throw failure }
  }
}
