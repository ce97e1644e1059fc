import JSONDocument
import KubernetesClient
import KubernetesCore

/// Says which ranges of Services' addresses may be used, and keeps those that are to go for as long as
/// Services need them.
struct ServiceCIDRController: Sendable {
  static let ranges = GroupVersionResource(group: "networking.k8s.io", resource: "servicecidrs")
  static let addresses = GroupVersionResource(group: "networking.k8s.io", resource: "ipaddresses")

  private let context: ControllerContext
  private let queue = WorkQueue<ObjectKey>()
  private let ranges: Informer
  private let addresses: Informer

  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = ServiceCIDRController(context)
    return { await context.run(controller.queue, workers: 1, reconcile: controller.reconcile) }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    let ranges = context.informers.informer(Self.ranges)
    self.ranges = ranges
    addresses = context.informers.informer(Self.addresses)
    let queue = queue
    // A range that comes may hold the addresses for which another could not go.
    let addLeaving: @Sendable (UInt64) -> Void = { revision in
      for range in ranges.list() where range.meta.isBeingDeleted {
        queue.add(range.key, cause: revision)
      }
    }
    ranges.addHandler { delta in
      queue.add(delta.key, for: delta)
      if delta.old == nil { addLeaving(delta.revision) }
    }
    addresses.addHandler { delta in
      if delta.new == nil { addLeaving(delta.revision) }
    }
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let range = ranges[key] else { return nil }
    // Only a deletion depends on other objects.
    let isLeaving = range.meta.isBeingDeleted
    let planner = ServiceCIDRPlanner(
      ranges: isLeaving ? ranges.list() : [range],
      addresses: isLeaving ? addresses.list().map(\.meta.name) : [], now: .now)
    switch planner.step(for: range) {
    case .serve:
      var current = range
      if !range.meta.finalizers.contains(ServiceCIDRPlanner.finalizer) {
        guard
          let kept = try await keep(range, range.meta.finalizers + [ServiceCIDRPlanner.finalizer])
        else { return nil }
        current = kept
      }
      try await context.updateStatusIfPresent(
        Self.ranges, of: current, to: planner.status(of: current, isReady: true))
    case .block:
      try await context.updateStatusIfPresent(
        Self.ranges, of: range, to: planner.status(of: range, isReady: false))
    case .wait(let milliseconds): return .after(milliseconds: milliseconds)
    case .release:
      guard range.meta.finalizers.contains(ServiceCIDRPlanner.finalizer) else { return nil }
      _ = try await keep(range, range.meta.finalizers.filter { $0 != ServiceCIDRPlanner.finalizer })
    }
    return nil
  }

  /// - Returns: the range with these finalizers; nil where it is gone.
  private func keep(_ range: JSONValue, _ finalizers: [String]) async throws -> JSONValue? {
    var changed = range
    changed.set(.array(finalizers.map { .string($0) }), at: "metadata", "finalizers")
    let object = changed
    return try await ignoringNotFound {
      try await context.client.update(
        Self.ranges, namespace: nil, name: range.meta.name, object: object)
    }
  }
}
