import JSONDocument
import KubernetesClient
import KubernetesCore
import PeerViews

/// A client that lists and watches peer views also on a server that has none.
///
/// Such a server sends whole objects, which are reduced here. Each request tries the view first,
/// because a rolling upgrade mixes both kinds of server. Resource versions are valid on both.
package struct PeerViewClient: ForwardingClient {
  package let base: any KubernetesClient

  package init(_ base: any KubernetesClient) { self.base = base }

  package func list(_ resource: GroupVersionResource, namespace: String?, options: ListOptions)
    async throws -> ObjectList
  {
    do {
      return try await base.list(resource, namespace: namespace, options: options)
    } catch {
      guard let view = PeerView(resource), Self.isUnknownResource(error) else { throw error }
      var list = try await base.list(
        view.source, namespace: nil, options: Self.clusterWide(options, namespace: namespace))
      list.items = list.items.compactMap { Self.reduce($0, to: view) }
      return list
    }
  }

  package func watch(
    _ resource: GroupVersionResource, namespace: String?, after resourceVersion: String,
    options: ListOptions, receive: @escaping @Sendable ([WatchEvent]) -> Void
  ) async throws {
    do {
      try await base.watch(
        resource, namespace: namespace, after: resourceVersion, options: options, receive: receive)
    } catch {
      guard let view = PeerView(resource), Self.isUnknownResource(error) else { throw error }
      try await base.watch(
        view.source, namespace: nil, after: resourceVersion,
        options: Self.clusterWide(options, namespace: namespace)
      ) { events in receive(events.map { Self.reduce($0, to: view) }) }
    }
  }

  /// A node gets 403 for a resource that the server does not know.
  private static func isUnknownResource(_ error: any Error) -> Bool {
    (error as? APIStatus).map { $0.code == 403 || $0.code == 404 } ?? false
  }

  /// Moves the namespace into the field selector: a node may list pods only at the cluster scope.
  private static func clusterWide(_ options: ListOptions, namespace: String?) -> ListOptions {
    var options = options
    if let namespace { options.fieldSelector = "metadata.namespace=\(namespace)" }
    return options
  }

  private static func reduce(_ object: JSONValue, to view: PeerView) -> JSONValue? {
    var reduced = view.reduce(object)
    reduced?.set(.string(object.meta.resourceVersion), at: "metadata", "resourceVersion")
    return reduced
  }

  private static func reduce(_ event: WatchEvent, to view: PeerView) -> WatchEvent {
    guard event.kind != .bookmark else { return event }
    return reduce(event.object, to: view).map { WatchEvent(kind: event.kind, object: $0) }
      ?? WatchEvent(kind: .deleted, object: event.object)
  }
}
