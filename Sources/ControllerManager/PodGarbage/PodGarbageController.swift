import JSONDocument
import KubernetesClient
import KubernetesCore

/// Removes pods that no kubelet will ever remove.
struct PodGarbageController: Sendable {
  static let periodMilliseconds: Int64 = 5_000

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let pods = context.informers.informer(.pods)
    let nodes = context.informers.informer(.nodes)
    return {
      var planner = PodGarbagePlanner()
      while (try? await Task.sleep(for: .milliseconds(periodMilliseconds))) != nil {
        let (all, known) = (pods.list(), nodes.list())
        let missing = planner.missing(
          pods: all, nodes: Set(known.map(\.meta.name)),
          now: MonotonicClock.nowNanoseconds / 1_000_000)
        var gone: Set<String> = []
        for node in missing where await isGone(node, context) { gone.insert(node) }
        let garbage = PodGarbagePlanner.garbage(
          pods: all, goneNodes: gone, outOfService: PodGarbagePlanner.outOfService(known))
        for item in garbage { await remove(item, context) }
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

  private static func remove(_ garbage: PodGarbagePlanner.Garbage, _ context: ControllerContext)
    async
  {
    let meta = garbage.pod.meta
    do {
      _ = try await ignoringNotFound {
        try await WriteContext.$cause.withValue(UInt64(meta.resourceVersion) ?? 0) {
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
