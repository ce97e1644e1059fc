import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Sets `spec.podCIDRs` of nodes that registered without them, with one range per family.
final class NodeIPAMController: Sendable {
  private static let waitingIndex: String = "withoutPodCIDR"

  private let context: ControllerContext
  private let queue: WorkQueue<ObjectKey> = WorkQueue()
  private let nodes: Informer
  private let allocators: NIOLockedValueBox<[PodRangeAllocator]>

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    guard let ranges = context.options.podRanges else { return {} }
    let controller = NodeIPAMController(context, clusterRanges: ranges)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext, clusterRanges: IPRanges) {
    self.context = context
    allocators = NIOLockedValueBox(clusterRanges.map(PodRangeAllocator.init))
    nodes = context.informers.informer(.nodes)
    nodes.addIndex(Self.waitingIndex) { CoreV1.Node($0).spec.podCIDR.isEmpty ? [""] : [] }
    nodes.addHandler { [queue, nodes, allocators] delta in
      let (uid, new) = (delta.object.meta.uid, delta.new.map { CoreV1.Node($0) })
      allocators.withLockedValue { allocators in
        for index in allocators.indices { allocators[index].update(uid: uid, to: new) }
      }
      // A deleted node frees a range for those that wait.
      for node in delta.new.map({ [$0] }) ?? nodes.list(index: Self.waitingIndex, value: "")
      where CoreV1.Node(node).spec.podCIDR.isEmpty {
        queue.add(node.key, for: delta)
      }
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let node = nodes[key].map({ CoreV1.Node($0) }), node.spec.podCIDR.isEmpty
    else { return nil }
    let allocated: [(cluster: IPRange, range: IPRange?)] = allocators.withLockedValue { all in
      // The handler queues a node that it has yet to see. A deleted one must reserve nothing.
      guard all.first?.isWaiting(uid: node.metadata.uid) == true else { return [] }
      return all.indices.map { (all[$0].clusterRange, all[$0].allocate(for: node)) }
    }
    guard !allocated.isEmpty else { return nil }
    var ranges: [JSONValue] = []
    for (cluster, range) in allocated {
      guard let range else {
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
