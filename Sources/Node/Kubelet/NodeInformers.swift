import JSONDocument
import KubernetesClient
import KubernetesCore
import PeerViews
import ServiceProxy

/// The kubelet's watches, which its parts share.
struct NodeInformers: Sendable {
  /// Only this node.
  let node: Informer
  /// Only the pods that are bound to this node.
  let pods: Informer
  let services: Informer
  let slices: Informer
  private let nodeName: String

  init(client: any KubernetesClient, nodeName: String) {
    self.nodeName = nodeName
    node = Informer(
      client: client, resource: .nodes,
      options: ListOptions(fieldSelector: "metadata.name=\(nodeName)"))
    pods = Informer(
      client: client, resource: .pods,
      options: ListOptions(fieldSelector: "spec.nodeName=\(nodeName)"))
    services = Informer(client: client, resource: .services)
    slices = Informer(client: PeerViewClient(client), resource: PeerView.endpointSlices.resource)
  }

  /// Returns the cached Node; nil before it is known.
  var ownNode: @Sendable () -> JSONValue? { { node.get(name: nodeName) } }

  /// Runs until cancelled.
  func run() async {
    await withDiscardingTaskGroup { group in
      for informer in [node, pods, services, slices] { group.addTask { await informer.run() } }
    }
  }

  /// Returns when the caches that pods need are filled, and the pod handlers have run.
  func waitForSync() async throws {
    for informer in [services, node, pods] { try await informer.waitForSync() }
    await pods.waitForHandlers()
  }
}
