import JSONDocument
import KubernetesClient
import KubernetesCore

/// Remembers the write that added each NoExecute taint, as the cause of evictions.
struct EvictionCauses: Sendable {
  /// Revisions by node name and taint key.
  private var revisions: [String: [String: UInt64]] = [:]

  /// - Parameter node: Nil if the node was deleted.
  mutating func observe(_ node: JSONValue?, named name: String, revision: UInt64) {
    var current: [String: UInt64] = [:]
    for taint in node?.at("spec", "taints")?.arrayValue ?? [] where taint["effect"] == "NoExecute" {
      let key = taint["key"]?.stringValue ?? ""
      current[key] = revisions[name]?[key] ?? revision
    }
    revisions[name] = current.isEmpty ? nil : current
  }

  /// Returns the cause of evicting `pod`; nil if none of `taints` evicts it now.
  func cause(of pod: JSONValue, on node: JSONValue, taints: [JSONValue], now: Timestamp)
    -> WriteCause?
  {
    guard
      let taint = taints.first(where: {
        NodeLifecyclePlanner.eviction(of: pod, taints: [$0], now: now) == .now
      })
    else { return nil }
    let key = taint["key"]?.stringValue ?? ""
    let seconds = (pod.at("spec", "tolerations")?.arrayValue ?? [])
      .filter { Toleration.tolerates($0, taint: taint) }
      .compactMap { $0["tolerationSeconds"]?.intValue }.min()
    return WriteCause(
      revision: revisions[node.meta.name]?[key] ?? WriteCause(versionOf: node).revision,
      reason: seconds.map { "toleration of \($0) s for \(key) ran out" }
        ?? "no toleration for \(key)")
  }
}
