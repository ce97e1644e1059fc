import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// An operator, known only by the custom resource that is an object's controller.
struct ControllerReference: Owner {
  /// The time within which an operator's write is taken to follow from an edit.
  private static let reactionMinutes: UInt64 = 10

  func claim(_ write: Change, _ marks: ObjectMarks) -> Claim? {
    let event = write.event
    guard let controller = marks.controller, controller.isCustom else { return nil }
    // On its own cluster, an operator runs as a service account.
    let isAuthor: Bool? =
      event.hasUnknownAuthor
      ? nil
      : !event.isByCommandLine
        && (event.previousRevision == 0 || event.isByServiceAccount
          || (write.marks.last ?? marks).managers.contains { $0.lowercased() == event.program })
    return Claim(
      owner: OwnerName(
        kind: controller.kind, namespace: ObjectReference(key: event.key)?.namespace ?? "",
        name: controller.name),
      isAuthor: isAuthor)
  }

  func revision(of owner: OwnerName, at write: Change, in history: OwnerHistory) async throws
    -> OwnerRevision?
  {
    let group = write.marks.lazy.compactMap(\.controller).first?.group ?? ""
    guard
      let definition = try await history.definition(
        group: group, kind: owner.kind)
    else { return nil }
    var owner = owner
    owner.resource = definition.json.meta.name
    if !definition.isNamespaced { owner.namespace = "" }
    guard let object = try await history.object(owner.key, at: write.event.revision) else {
      return nil
    }
    // Other kinds have this field where a Deployment has it.
    let observed: Int64 = AppsV1.Deployment(object).status.observedGeneration ?? 0
    let isBehind = observed > 0 && observed != object.meta.generation
    let edit = try await history.lastEdit(
      of: [owner.key], before: write, withinMinutes: isBehind ? nil : Self.reactionMinutes)
    let isPrompt =
      edit.map { $0.event.pause(until: write.event) <= ChangeGrouper.burstPauseMilliseconds }
      == true
    return OwnerRevision(
      owner: owner, edit: edit, run: edit.map { String($0.event.revision) },
      isActive: isBehind || isPrompt)
  }

  func healing(
    of write: Change, by revision: OwnerRevision, restored: Set<Key>, in history: OwnerHistory
  ) async throws -> Healing? {
    let owner = revision.owner
    guard !restored.contains(owner.key), try await !history.isDeleted(owner.key) else { return nil }
    return Healing(
      owner: owner,
      effect:
        "has an operator, which may put it back at any time; to pause that, scale its Deployment to 0"
    )
  }

  func undo(_ revision: OwnerRevision, at write: Change, in history: OwnerHistory) async throws
    -> UndoProposal?
  {
    UndoProposal(notes: [
      "No recent edit that you may read led the operator of \(revision.owner) to this write. Look at that object and at the operator's own changes."
    ])
  }
}

extension OwnerReference {
  /// Whether the owner is of no built-in kind, and so has an operator.
  package var isCustom: Bool {
    !BuiltInResources.all.contains { $0.kind == kind && $0.gvr.group == group }
  }

  fileprivate var group: String {
    apiVersion.split(separator: "/").dropLast().joined()
  }
}
