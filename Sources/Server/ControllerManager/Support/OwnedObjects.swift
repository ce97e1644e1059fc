import JSONDocument
import KubernetesClient
import KubernetesCore

/// What owners of one kind have besides pods: Deployments their ReplicaSets, others their
/// ControllerRevisions.
struct OwnedObjects: Sendable {
  let informer: Informer
  private let kind: PodOwnerKind
  private let context: ControllerContext

  init(_ resource: GroupVersionResource, of kind: PodOwnerKind, _ context: ControllerContext) {
    self.kind = kind
    self.context = context
    informer = context.informers.informer(resource)
    informer.addIndex(SharedIndex.owner, StandardIndex.ownerUID)
    informer.addIndex(SharedIndex.orphans, SharedIndex.withoutController)
  }

  /// All that an owner controls and selects, with what it takes over now. What it selects no longer it
  /// lets go.
  func claim(for owner: JSONValue) async throws -> [JSONValue] {
    let adopted = try await adopt(for: owner)
    let uid = owner.meta.uid
    let selector = kind.selector(of: owner)
    var owned = informer.list(index: SharedIndex.owner, value: uid)
      .filter { $0.isControlled(by: owner) }
    let strays = owned.filter { !selector.matches($0.meta.labelObject) }
    if !strays.isEmpty {
      owned.removeAll { !selector.matches($0.meta.labelObject) }
      try await release(strays, of: owner)
    }
    // The informer may not show them as its own yet: others would be made beside them.
    let known = Set(owned.map(\.meta.uid))
    return owned + adopted.filter { !known.contains($0.meta.uid) }
  }

  /// Whoever is being deleted takes what it has along, and a StatefulSet its revisions in any case.
  private func release(_ strays: [JSONValue], of owner: JSONValue) async throws {
    guard !owner.meta.isBeingDeleted, kind != .statefulSet else { return }
    let reference: JSONValue = ["$patch": "delete", "uid": .string(owner.meta.uid)]
    for stray in strays where !stray.meta.isBeingDeleted {
      _ = try await ignoringNotFound {
        try await context.client.patch(
          informer.resource, namespace: stray.meta.namespace, name: stray.meta.name,
          patch: ["metadata": ["uid": .string(stray.meta.uid), "ownerReferences": [reference]]],
          type: .strategicMerge, subresource: nil)
      }
    }
  }

  /// Takes over what an owner selects and nobody controls, e.g. after an orphaning delete.
  ///
  /// - Returns: these, as they are now.
  private func adopt(for owner: JSONValue) async throws -> [JSONValue] {
    guard !owner.meta.isBeingDeleted else { return [] }
    let selector = kind.selector(of: owner)
    let value = SharedIndex.orphanValue(for: owner, kind, in: informer)
    let orphans = informer.list(index: SharedIndex.orphans, value: value)
      .filter { !$0.meta.isBeingDeleted && selector.matches($0.meta.labelObject) }
    guard !orphans.isEmpty, try await context.mayAdopt(owner, kind) else { return [] }
    let reference = kind.reference(to: owner).json
    var adopted: [JSONValue] = []
    for orphan in orphans {
      let changed = try await ignoringNotFound {
        try await context.client.patch(
          informer.resource, namespace: orphan.meta.namespace, name: orphan.meta.name,
          patch: ["metadata": ["uid": .string(orphan.meta.uid), "ownerReferences": [reference]]],
          type: .strategicMerge, subresource: nil)
      }
      if let changed { adopted.append(changed) }
    }
    return adopted
  }
}

extension ControllerContext {
  /// Whether an owner is there and stays, as the server has it: the informer may lag, and one that is
  /// being deleted must not adopt.
  func mayAdopt(_ owner: JSONValue, _ kind: PodOwnerKind) async throws -> Bool {
    let fresh = try await client.get(
      kind.resource, namespace: owner.meta.namespace, name: owner.meta.name)
    return fresh.meta.uid == owner.meta.uid && !fresh.meta.isBeingDeleted
  }
}
