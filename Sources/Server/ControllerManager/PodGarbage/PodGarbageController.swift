import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Removes pods that no kubelet will ever remove.
struct PodGarbageController: Sendable {
  static let periodMilliseconds: Int64 = 5_000
  /// Pods that have finished or are being deleted, under the empty string.
  private static let endingIndex: String = "ending"

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let pods = context.informers.informer(.pods)
    let nodes = context.informers.informer(.nodes)
    pods.addIndex(SharedIndex.node, StandardIndex.nodeName)
    pods.addIndex(endingIndex) { CoreV1.Pod($0).isActive ? [] : [""] }
    // The revisions that deleted nodes; bounded, because a standby never consumes them.
    let deletions = NIOLockedValueBox<[String: UInt64]>([:])
    nodes.addHandler { delta in
      guard delta.new == nil else { return }
      deletions.withLockedValue { deletions in
        if deletions.count >= 10_000 { deletions = [:] }
        deletions[delta.key.name] = delta.revision
      }
    }
    return {
      var planner = PodGarbagePlanner()
      while (try? await Task.sleep(for: .milliseconds(periodMilliseconds))) != nil {
        let known = nodes.list()
        let names = Set(known.map(\.meta.name))
        // Active pods on existing nodes are never garbage, so they are not read.
        let all =
          pods.list(index: endingIndex, value: "")
          + pods.values(index: SharedIndex.node).filter { !$0.isEmpty && !names.contains($0) }
          .flatMap { pods.list(index: SharedIndex.node, value: $0) }
          .filter { CoreV1.Pod($0).isActive }
        let missing = planner.missing(
          pods: all, nodes: names,
          now: MonotonicClock.nowNanoseconds / 1_000_000)
        var gone: Set<String> = []
        for node in missing where await isGone(node, context) { gone.insert(node) }
        let garbage = PodGarbagePlanner.garbage(
          pods: all, goneNodes: gone, outOfService: PodGarbagePlanner.outOfService(known))
        for item in garbage {
          let deletion = deletions.withLockedValue { $0[CoreV1.Pod(item.pod).spec.nodeName] }
          await remove(item, item.cause(nodeDeletion: deletion ?? 0), context)
        }
      }
    }
  }

  /// The informer may lag: only the server's word counts.
  private static func isGone(_ node: String, _ context: ControllerContext) async -> Bool {
    do {
      _ = try await context.client.get(.nodes, namespace: nil, name: node)
      return false
    } catch {
      return (error as? APIStatus)?.code == 404
    }
  }

  private static func remove(
    _ garbage: PodGarbagePlanner.Garbage, _ cause: WriteCause, _ context: ControllerContext
  ) async {
    let meta = garbage.pod.meta
    do {
      _ = try await ignoringNotFound {
        try await WriteContext.with(cause) {
          if let status = PodGarbagePlanner.failure(of: garbage, now: Timestamp.now.rfc3339()) {
            _ = try await context.client.patch(
              .pods, namespace: meta.namespace, name: meta.name,
              patch: ["metadata": ["uid": .string(meta.uid)], "status": status],
              type: .strategicMerge, subresource: "status")
          }
          try await context.client.delete(
            .pods, namespace: meta.namespace, name: meta.name,
            options: DeleteOptions(gracePeriodSeconds: 0, preconditionUID: meta.uid))
        }
      }
    } catch {
      context.logger.warning("\(garbage.pod.key): \(error)")
    }
  }
}
