import JSONDocument
import KubernetesClient
import KubernetesCore

/// Keeps the ControllerRevisions of the owners of one kind.
struct Revisions: Sendable {
  private let kind: PodOwnerKind
  private let context: ControllerContext
  private let revisions: OwnedObjects

  /// The queue gets owners whose revisions were deleted.
  init(_ kind: PodOwnerKind, _ context: ControllerContext, queue: WorkQueue<ObjectKey>) {
    self.kind = kind
    self.context = context
    revisions = OwnedObjects(.controllerRevisions, of: kind, context)
    if context.options.imitatesUpstream, kind.resource == .statefulSets { return }
    revisions.informer.addHandler { delta in
      guard delta.new == nil, let owner = kind.owner(of: delta.old) else { return }
      queue.add(owner, cause: delta.revision)
    }
  }

  /// The history of an owner whose present template has its revision.
  ///
  /// - Returns: nil where that is still on its way to the informer; its event comes.
  func history(of owner: JSONValue) async throws -> RevisionHistory? {
    let found = try await revisions.claim(for: owner)
    let collisions = owner.at("status", "collisionCount")?.intValue ?? 0
    let history = RevisionHistory(kind: kind, owner: owner, found: found)
    let namespace = owner.meta.namespace
    switch history.step(collisions: collisions) {
    case .none: return history
    case .renumber(let revision, let number):
      let changed = try await context.client.patch(
        .controllerRevisions, namespace: namespace, name: revision.meta.name,
        patch: ["revision": .int(number)], type: .merge, subresource: nil)
      return RevisionHistory(kind: kind, owner: owner, found: history.old + [changed])
    case .create(let revision):
      do {
        let made = try await context.client.create(
          .controllerRevisions, namespace: namespace, object: revision)
        return RevisionHistory(kind: kind, owner: owner, found: found + [made])
      } catch let status as APIStatus where status.reason == "AlreadyExists" {
        let existing = try await context.client.get(
          .controllerRevisions, namespace: namespace, name: revision.meta.name)
        let known = RevisionHistory(kind: kind, owner: owner, found: found + [existing])
        if existing.meta.controller?.uid == owner.meta.uid,
          known.present?.meta.uid == existing.meta.uid
        {
          return known
        }
        // Two templates with one hash: the count makes another one.
        var status = owner["status"] ?? [:]
        status["collisionCount"] = .int(collisions &+ 1)
        try await context.updateStatus(kind.resource, of: owner, to: status)
        return nil
      }
    }
  }

  /// Deletes old revisions beyond the owner's limit that none of the pods is of.
  func trim(_ history: RevisionHistory, pods: [JSONValue], keeping hash: String? = nil)
    async throws
  {
    var live = Set(pods.compactMap { $0.meta.label(RevisionHistory.hashLabel) })
    if let hash { live.insert(hash) }
    for revision in history.surplus(liveHashes: live) {
      _ = try await ignoringNotFound {
        try await context.client.delete(
          .controllerRevisions, namespace: revision.meta.namespace, name: revision.meta.name,
          options: DeleteOptions(preconditionUID: revision.meta.uid))
      }
    }
  }
}
