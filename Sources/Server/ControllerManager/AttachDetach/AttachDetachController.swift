import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Keeps the VolumeAttachments of CSI volumes, and the `status.volumesAttached` of Nodes.
struct AttachDetachController: Sendable {
  /// The pause after another writer changed a Node first. It does not grow, because the volumes of
  /// one node compete for it and one of them always wins.
  private static let conflictMilliseconds: Int64 = 20
  /// The pause after a cached Node turned out to be stale.
  private static let staleCacheMilliseconds: Int64 = 1_000

  private let context: ControllerContext
  private let informers: AttachmentInformers
  private let queue: WorkQueue<CSIVolume> = WorkQueue()
  /// Has an entry only while a volume has a timer or an unconfirmed write.
  private let memories: NIOLockedValueBox<[CSIVolume: AttachmentMemory]> = NIOLockedValueBox([:])

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = AttachDetachController(context)
    return { await context.run(controller.queue, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    informers = AttachmentInformers(context.informers)
    informers.feed(queue)
  }

  @Sendable private func reconcile(_ volume: CSIVolume) async throws -> Requeue? {
    var planner = informers.planner(
      for: volume, memory: memories.withLockedValue { $0[volume] } ?? AttachmentMemory(),
      now: MonotonicClock.nowNanoseconds / 1_000_000)
    var plan = planner.plan()
    let affected = plan.nodesToRead
    for name in affected {
      planner.nodes[name] = try await ignoringNotFound {
        CoreV1.Node(try await context.client.get(.nodes, namespace: nil, name: name))
      }
    }
    if !affected.isEmpty { plan = planner.plan() }

    var memory = plan.memory
    defer { memories.withLockedValue { $0[volume] = memory == AttachmentMemory() ? nil : memory } }
    for warning in plan.warnings { warn(warning.pod, warning.message) }
    var failedNodes: Set<String> = []
    var failure: (any Error)?
    for step in plan.steps where !failedNodes.contains(step.node) {
      memory.willSend(step)
      do {
        try await send(step, planner.consumers)
      } catch {
        failedNodes.insert(step.node)
        if !step.dependsOnNodeStatus || (error as? APIStatus)?.code != 409 { failure = error }
      }
    }
    if let failure { throw failure }
    if !failedNodes.isEmpty { return .after(milliseconds: Self.conflictMilliseconds) }
    // A relist could hide the change that the cache has missed, together with its reversal.
    if plan.nodesToRead != affected { return .after(milliseconds: Self.staleCacheMilliseconds) }
    return plan.requeueMilliseconds.map { .after(milliseconds: $0) }
  }

  private func send(_ step: AttachmentPlanner.Step, _ consumers: [VolumeConsumer]) async throws {
    switch step {
    case .attach(let attachment):
      do {
        _ = try await context.client.create(
          .volumeAttachments, namespace: nil, object: attachment.json)
      } catch let status as APIStatus where status.code != 409 {
        for consumer in consumers where consumer.node == step.node {
          warn(
            Self.reference(consumer),
            "AttachVolume.Attach failed for volume \"\(consumer.volume.metadata.name)\" : "
              + status.message)
        }
        throw status
      }
    case .report(let node):
      try await writeVolumesAttached(of: node)
      for consumer in consumers where consumer.node == step.node {
        context.recorder.record(
          about: Self.reference(consumer), reason: "SuccessfulAttachVolume",
          message: "AttachVolume.Attach succeeded for volume \"\(consumer.volume.metadata.name)\" ")
      }
    case .withdraw(let node, let reason):
      try await with(reason) { try await writeVolumesAttached(of: node) }
    case .detach(let attachment, let reason):
      try await with(reason) {
        _ = try await ignoringNotFound {
          try await context.client.delete(
            .volumeAttachments, namespace: nil, name: attachment.metadata.name,
            options: DeleteOptions(preconditionUID: attachment.metadata.uid))
        }
      }
    }
  }

  /// Replaces the list, unless the Node has changed since it was read.
  private func writeVolumesAttached(of node: CoreV1.Node) async throws {
    let list = node.status.volumesAttached.map(\.json)
    _ = try await context.client.patch(
      .nodes, namespace: nil, name: node.metadata.name,
      patch: [
        "metadata": ["resourceVersion": .string(node.metadata.resourceVersion)],
        "status": ["volumesAttached": list.isEmpty ? .null : .array(list)],
      ], type: .merge, subresource: "status")
  }

  private func with(_ reason: String, _ write: () async throws -> Void) async throws {
    let cause = WriteCause(revision: await WriteContext.resolve().revision, reason: reason)
    try await WriteContext.with(cause, write)
  }

  private func warn(_ pod: ObjectReference, _ message: String) {
    context.recorder.record(about: pod, .warning, reason: "FailedAttachVolume", message: message)
  }

  private static func reference(_ consumer: VolumeConsumer) -> ObjectReference {
    ObjectReference(apiVersion: "v1", kind: "Pod", object: consumer.pod.json)
  }
}
