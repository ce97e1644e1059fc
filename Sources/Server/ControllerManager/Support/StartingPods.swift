import JSONDocument
import KubernetesClient
import KubernetesCore

/// Tracks the active pods that are not ready, to decide how soon an event needs a reconcile. Pure.
///
/// A reconcile reads all pods of an owner, and its status write wakes the owner's owner. While
/// further pods are about to start, their events share one reconcile. The last pod to become ready,
/// and every event that may need a repair, is reconciled at once.
struct StartingPods: Sendable {
  enum Urgency: Sendable, Equatable {
    /// The event changes nothing that the owner reads, or only its counts while it scales up.
    case gathered
    case immediate
  }

  /// The longest delay of a gathered event.
  static let gatherMilliseconds: Int64 = 100

  /// Pod names by owner; no set is empty.
  private var names: [ObjectKey: Set<String>] = [:]

  /// Whether an owner has a pod that is active and not ready.
  func contains(podOf owner: ObjectKey) -> Bool { names[owner] != nil }

  /// Records a pod's event for its previous and its present owner.
  ///
  /// - Parameter isSettled: Whether the present owner has seen all pods that it created or deleted.
  mutating func observe(
    _ delta: InformerDelta, from oldOwner: ObjectKey?, to newOwner: ObjectKey?, isSettled: Bool
  ) -> Urgency {
    let name = delta.key.name
    if let oldOwner, oldOwner != newOwner { remove(name, of: oldOwner) }
    guard let owner = newOwner, let new = delta.new.map({ CoreV1.Pod($0) }) else {
      return .immediate
    }
    let (isActive, isReady) = (new.isActive, new.isReady)
    if isActive, !isReady {
      names[owner, default: []].insert(name)
    } else {
      remove(name, of: owner)
    }
    guard isActive else { return .immediate }
    // The last expected creation lets the owner scale again, and an unexpected one is a surplus.
    guard let old = delta.old.map({ CoreV1.Pod($0) }) else {
      return isSettled ? .immediate : .gathered
    }
    let (before, after) = (old.metadata, new.metadata)
    guard oldOwner == owner, before.uid == after.uid, before.labelObject == after.labelObject,
      before.controllerView?.uid == after.controllerView?.uid
    else { return .immediate }
    if old.isReady { return isReady ? .gathered : .immediate }
    return isReady && isSettled && !contains(podOf: owner) ? .immediate : .gathered
  }

  private mutating func remove(_ name: String, of owner: ObjectKey) {
    names[owner]?.remove(name)
    if names[owner]?.isEmpty == true { names[owner] = nil }
  }
}
