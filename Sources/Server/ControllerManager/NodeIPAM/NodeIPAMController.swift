import JSONDocument
import KubernetesClient
import KubernetesCore
import Synchronization

/// Sets `spec.podCIDRs` of nodes that registered without them, with one range per family.
final class NodeIPAMController: Sendable {
  private let context: ControllerContext
  private let queue: WorkQueue<ObjectKey> = WorkQueue()
  private let nodes: Informer
  private let allocators: Mutex<[PodRangeAllocator]>

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    guard let ranges = context.options.podRanges else { return {} }
    let controller = NodeIPAMController(context, clusterRanges: ranges)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext, clusterRanges: IPRanges) {
    self.context = context
    allocators = Mutex(clusterRanges.map(PodRangeAllocator.init))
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
    var ranges: [JSONValue] = []
    let clusterRanges: [IPRange] = allocators.withLock { $0.map(\.clusterRange) }
    for (index, cluster) in clusterRanges.enumerated() {
      guard let range = allocators.withLock({ $0[index].allocate(for: node, among: all) }) else {
        context.recorder.record(
          about: ObjectReference(apiVersion: "v1", kind: "Node", object: node.json), .warning,
          reason: "CIDRNotAvailable",
          message: "The pod range \(cluster) is fully allocated; "
            + "delete a Node that is no longer used")
        return nil
      }
      ranges.append(.string(range.description))
    }
    // The UID keeps the range from going to a new node of the same name.
    let patch: JSONValue = [
      "metadata": ["uid": .string(node.metadata.uid)],
      "spec": ["podCIDR": ranges[0], "podCIDRs": .array(ranges)],
    ]
    _ = try await ignoringNotFound {
      try await context.client.patch(
        .nodes, namespace: nil, name: key.name, patch: patch, type: .merge, subresource: nil)
    }
    return nil
  }
}
