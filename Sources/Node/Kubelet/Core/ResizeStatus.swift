import JSONDocument
import KubernetesCore

/// How far a change of a pod's resources has come: what its conditions `PodResizePending` and
/// `PodResizeInProgress` say (KEP-1287).
struct ResizeStatus: Sendable, Hashable {
  static let pendingType = "PodResizePending"
  static let inProgressType = "PodResizeInProgress"

  struct Pending: Sendable, Hashable {
    /// `Deferred`: there is no room now; `Infeasible`: there never will be on this node.
    var reason: String
    var message: String
    var generation: Int64
  }

  struct InProgress: Sendable, Hashable {
    var generation: Int64
    /// Why it does not get on; empty: it does.
    var error: String = ""
  }

  var pending: Pending?
  var inProgress: InProgress?

  init() {}

  /// Takes up what an earlier run of the agent has written.
  init(_ pod: CoreV1.Pod) {
    for condition in pod.status.conditions.map(\.json) {
      let generation = condition["observedGeneration"]?.intValue ?? 0
      let message = condition["message"]?.stringValue ?? ""
      switch condition["type"]?.stringValue {
      case Self.pendingType:
        pending = Pending(
          reason: condition["reason"]?.stringValue ?? "", message: message, generation: generation)
      case Self.inProgressType: inProgress = InProgress(generation: generation, error: message)
      default: break
      }
    }
  }
}
