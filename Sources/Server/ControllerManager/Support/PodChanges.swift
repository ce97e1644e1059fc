import JSONDocument
import KubernetesClient
import KubernetesCore

/// Classifies pod events by their effect on the pod's owner. Pure.
struct PodChanges: Sendable {
  enum Effect: Equatable {
    case none
    /// The owner's status may change.
    case progress
    /// The pod has finished, or is being deleted or gone. Reported once per pod.
    case loss
  }

  /// The UIDs of existing pods whose loss has been reported.
  private var lost: Set<String> = []

  mutating func effect(of delta: InformerDelta) -> Effect {
    guard let new = delta.new.map({ CoreV1.Pod($0) }) else {
      return lost.remove(delta.object.meta.uid) == nil ? .loss : .progress
    }
    if !new.isActive { return lost.insert(new.metadata.uid).inserted ? .loss : .progress }
    guard let old = delta.old.map({ CoreV1.Pod($0) }) else { return .progress }
    let isSame =
      old.isReady == new.isReady && old.metadata.labelObject == new.metadata.labelObject
      && (new.spec.restartPolicy != "OnFailure" || old.restarts == new.restarts)
    return isSame ? .none : .progress
  }

  /// Forgets a pod that has left its owner.
  mutating func forget(_ uid: String) { lost.remove(uid) }
}
