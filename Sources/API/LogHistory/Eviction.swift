import JSONDocument
import KubernetesCore

/// Tells the eviction of a pod from a plain deletion.
///
/// The Eviction API records its subresource. The scheduler, the controllers and the Eviction API of
/// earlier releases only set the condition `DisruptionTarget` before they delete.
enum Eviction {
  static let verb: String = "evict"
  static let subresource: String = "eviction"

  /// Whether `event` started the eviction of the pod whose previous version is `old`.
  static func isStarted(by event: LoggedEvent, old: JSONValue?) -> Bool {
    if event.isEviction { return true }
    guard event.isDeletion, let old, !old.meta.isBeingDeleted else { return false }
    return condition(of: old) != nil
  }

  /// Describes an eviction, or the removal that completes one; nil for any other write.
  static func summary(of event: LoggedEvent, old: JSONValue?) -> String? {
    guard event.isEviction || event.kind == .delete else { return nil }
    let condition = old.flatMap(condition(of:))
    guard event.isEviction else { return condition.map { "removed after eviction (\($0.reason))" } }
    let node = old.map { CoreV1.Pod($0).spec.nodeName } ?? ""
    let evicted = node.isEmpty ? "evicted" : "evicted from \(node)"
    guard let condition, event.provenance.subresource != subresource,
      condition.reason != "EvictionByEvictionAPI"
    else { return "\(evicted) through the Eviction API" }
    return "\(evicted) (\(condition.reason))"
      + (condition.message.isEmpty ? "" : ": \(condition.message)")
  }

  /// A kubelet evicts by failing the pod, so a later deletion is a plain one.
  private static func condition(of pod: JSONValue) -> CoreV1.PodCondition? {
    CoreV1.Pod(pod).condition("DisruptionTarget").flatMap {
      $0.status == "True" && $0.reason != "TerminationByKubelet" ? $0 : nil
    }
  }
}
