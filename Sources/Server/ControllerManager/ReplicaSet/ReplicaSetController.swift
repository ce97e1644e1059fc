import JSONDocument
import KubernetesClient
import KubernetesCore

/// Keeps as many pods as each ReplicaSet, or each ReplicationController, asks for.
struct ReplicaSetController: Sendable {
  private let context: ControllerContext
  private let members: OwnedPods

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = ReplicaSetController(context, .replicaSet)
    return { await controller.run() }
  }

  static func makeForReplicationControllers(_ context: ControllerContext)
    -> @Sendable () async ->
    Void
  {
    let controller = ReplicaSetController(context, .replicationController)
    return { await controller.run() }
  }

  init(_ context: ControllerContext, _ kind: PodOwnerKind) {
    self.context = context
    members = OwnedPods(kind, context)
    members.owners.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
  }

  func run() async {
    await context.run(members.queue, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let replicaSet = members.owners[key] else { return nil }
    let isSettled = members.isSettled(key)
    let (owned, orphans) = members.candidates(for: replicaSet)
    var planner = ReplicaSetPlanner(
      kind: members.kind, replicaSet: replicaSet, owned: owned, orphans: orphans, now: .now)
    let claims = planner.claims()
    try await members.carryOut(claims, for: replicaSet)
    let active = claims.active
    var failure: (any Error)?
    if isSettled {
      if active.count > planner.desiredReplicas {
        planner.siblingsOnNode = siblingsOnNode(replicaSet)
      }
      do {
        try await carryOut(planner.scaling(active: active), replicaSet: replicaSet)
      } catch { failure = error }
    }
    let reason: (String, String)? = failure.map { error in
      let isCreation = active.count < planner.desiredReplicas
      return (isCreation ? "FailedCreate" : "FailedDelete", error.apiMessage)
    }
    if let status = planner.status(active: active, failure: reason) {
      try await members.updateStatus(of: replicaSet, to: status)
    }
    if let failure { throw failure }
    return planner.nextAvailability(active: active).map { .after(milliseconds: $0 + 1) }
  }

  /// Pods of all ReplicaSets of the same Deployment, by node.
  private func siblingsOnNode(_ replicaSet: JSONValue) -> [String: Int] {
    var owners = [replicaSet.meta.uid]
    if let deployment = replicaSet.meta.controller {
      owners = members.owners.list(index: SharedIndex.owner, value: deployment.uid).map(\.meta.uid)
    }
    var counts: [String: Int] = [:]
    for owner in owners {
      for pod in members.pods.list(index: SharedIndex.owner, value: owner)
      where CoreV1.Pod(pod).isActive {
        counts[CoreV1.Pod(pod).spec.nodeName, default: 0] += 1
      }
    }
    return counts
  }

  private func carryOut(_ scaling: ReplicaSetPlanner.Scaling, replicaSet: JSONValue) async throws {
    switch scaling {
    case .none: return
    case .create(let count):
      let (kind, prefix) = (members.kind, "\(replicaSet.meta.name)-")
      try await members.create(count, for: replicaSet) { _ in
        kind.pod(of: replicaSet, name: NameSuffix.name(prefix: prefix), prefix: prefix)
      }
    case .delete(let pods): try await members.delete(pods, for: replicaSet)
    }
  }
}
