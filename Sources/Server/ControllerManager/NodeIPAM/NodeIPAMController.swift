import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// Sets `spec.podCIDR` of nodes that registered without one.
final class NodeIPAMController: Sendable {
  private let context: ControllerContext
  private let queue: WorkQueue<ObjectKey> = WorkQueue()
  private let nodes: Informer
  private let allocator: Mutex<PodRangeAllocator>

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    guard let range = context.options.podRange else { return {} }
    let controller = NodeIPAMController(context, clusterRange: range)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext, clusterRange: IPRange) {
    self.context = context
    allocator = Mutex(PodRangeAllocator(clusterRange: clusterRange))
    nodes = context.informers.informer(.nodes)
    nodes.addHandler { [queue, nodes] delta in
      // A deleted node frees a range for those that wait.
      for node in delta.new.map({ [$0] }) ?? nodes.list()
      where CoreV1.Node(node).spec.podCIDR.isEmpty {
        queue.add(node.key, for: delta)
      }
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    let all = nodes.list().map { CoreV1.Node($0) }
    guard let node = all.first(where: { $0.metadata.name == key.name }), node.spec.podCIDR.isEmpty
    else { return nil }
    guard let range = allocator.withLock({ $0.allocate(for: node, among: all) }) else {
      context.recorder.record(
        about: ObjectReference(apiVersion: "v1", kind: "Node", object: node.json), .warning,
        reason: "CIDRNotAvailable",
        message: "The pod range \(allocator.withLock { $0.clusterRange }) is fully allocated; "
          + "delete a Node that is no longer used")
      return nil
    }
    let text = JSONValue.string(range.description)
    // The UID keeps the range from going to a new node of the same name.
    let patch: JSONValue = [
      "metadata": ["uid": .string(node.metadata.uid)],
      "spec": ["podCIDR": text, "podCIDRs": [text]],
    ]
    _ = try await ignoringNotFound {
      try await context.client.patch(
        .nodes, namespace: nil, name: key.name, patch: patch, type: .merge, subresource: nil)
    }
    return nil
  }
}
