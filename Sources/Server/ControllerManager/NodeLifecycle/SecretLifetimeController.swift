import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// For how many seconds nodes may use Secrets and ConfigMaps without asking anew: the more nodes there
/// are, the longer. Pure; the figures are upstream's.
struct SecretLifetime: Equatable {
  static let annotation = "node.alpha.kubernetes.io/ttl"

  /// A step is taken up at the upper bound, and down again well below it, so that a cluster about that
  /// size does not waver.
  private static let steps: [(fewest: Int, most: Int, seconds: Int)] = [
    (0, 100, 0), (90, 500, 15), (450, 1_000, 30), (900, 2_000, 60), (1_800, .max, 300),
  ]

  private var step = 0
  var seconds: Int { Self.steps[step].seconds }

  mutating func update(nodes: Int) {
    while nodes > Self.steps[step].most { step += 1 }
    while nodes < Self.steps[step].fewest { step -= 1 }
  }
}

/// Tells nodes how long they may keep Secrets and ConfigMaps.
enum SecretLifetimeController {
  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let nodes = context.informers.informer(.nodes)
    let queue = WorkQueue<String>()
    let lifetime = NIOLockedValueBox((count: 0, lifetime: SecretLifetime()))
    nodes.addHandler { delta in
      let hasChanged = lifetime.withLockedValue { state in
        let before = state.lifetime
        if delta.old == nil { state.count += 1 }
        if delta.new == nil { state.count -= 1 }
        state.lifetime.update(nodes: max(0, state.count))
        return state.lifetime != before
      }
      for name in hasChanged ? nodes.list().map(\.meta.name) : [delta.key.name] {
        queue.add(name, cause: delta.revision)
      }
    }
    return {
      await context.run(queue, workers: 1) { name in
        let seconds = String(lifetime.withLockedValue { $0.lifetime.seconds })
        guard let node = nodes.get(name: name),
          node.meta.annotation(SecretLifetime.annotation) != seconds
        else { return nil }
        _ = try await ignoringNotFound {
          try await context.client.patch(
            .nodes, namespace: nil, name: name,
            patch: ["metadata": ["annotations": [SecretLifetime.annotation: .string(seconds)]]],
            type: .merge, subresource: nil)
        }
        return nil
      }
    }
  }
}
