import JSONDocument
import KubernetesClient
import KubernetesCore

extension NodeTerm {
  func matches(_ node: SchedulingNode) -> Bool { matches(name: node.name, labels: node.labels) }
}

/// Pods that a pod wants near, or not near.
struct PodAffinityTerm: Sendable {
  var topologyKey: String
  private var selector: LabelSelector
  private var namespaces: Set<String>
  private var namespaceSelector: LabelSelector?

  init(_ term: JSONValue, namespace: String, labels: JSONObject) {
    topologyKey = term["topologyKey"]?.stringValue ?? ""
    selector = LabelSelector(object: term["labelSelector"])
    for (key, selected) in [
      ("matchLabelKeys", LabelSelector.Operator.in), ("mismatchLabelKeys", .notIn),
    ] {
      for label in (term[key]?.arrayValue ?? []).compactMap(\.stringValue) {
        guard let value = labels[label]?.stringValue else { continue }
        selector.requirements.append(.init(key: label, operator: selected, values: [value]))
      }
    }
    namespaces = Set((term["namespaces"]?.arrayValue ?? []).compactMap(\.stringValue))
    namespaceSelector = term["namespaceSelector"].flatMap {
      $0.isNull ? nil : LabelSelector(object: $0)
    }
    if namespaces.isEmpty, namespaceSelector == nil { namespaces = [namespace] }
  }

  func matches(_ pod: SchedulingPod, namespaceLabels: [String: JSONObject]) -> Bool {
    guard selector.matches(pod.labels) else { return false }
    if namespaces.contains(pod.key.namespace) { return true }
    return namespaceSelector?.matches(namespaceLabels[pod.key.namespace] ?? [:]) ?? false
  }
}
