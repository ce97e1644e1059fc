import JSONDocument
import KubernetesClient
import KubernetesCore

/// Pods that are to leave their node when their toleration ends. Pure.
struct PlannedEvictions: Sendable {
  private var uids: Set<String> = []

  /// Takes note of what is decided about a pod now.
  ///
  /// - Returns: whether it was to leave and need not any more.
  mutating func isCalledOff(_ pod: JSONValue, _ eviction: NodeLifecyclePlanner.Eviction) -> Bool {
    switch eviction {
    case .later:
      uids.insert(pod.meta.uid)
      return false
    case .now:
      uids.remove(pod.meta.uid)
      return false
    case .stays: return uids.remove(pod.meta.uid) != nil
    }
  }
}
