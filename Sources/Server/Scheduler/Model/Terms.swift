import JSONDocument
import KubernetesClient
import KubernetesCore

extension NodeTerm {
  func matches(_ node: SchedulingNode) -> Bool { matches(name: node.name, labels: node.labels) }
}

/// Pods that a pod wants near, or not near.
///
/// The API server has merged `matchLabelKeys` into the selector, with the labels at creation.
struct PodAffinityTerm: Sendable, Hashable {
  var topologyKey: String
  private(set) var selector: LabelSelector
  private var namespaces: Set<String>
  private var namespaceSelector: LabelSelector?

  init(_ term: JSONValue, namespace: String) {
    topologyKey = term["topologyKey"]?.stringValue ?? ""
    selector = LabelSelector(object: term["labelSelector"])
    namespaces = Set((term["namespaces"]?.arrayValue ?? []).compactMap(\.stringValue))
    namespaceSelector = term["namespaceSelector"].flatMap {
      $0.isNull ? nil : LabelSelector(object: $0)
    }
    if namespaces.isEmpty, namespaceSelector == nil { namespaces = [namespace] }
  }

  /// The namespaces that the term covers; nil if they depend on namespace labels.
  var fixedNamespaces: Set<String>? { namespaceSelector == nil ? namespaces : nil }

  func matches(_ pod: SchedulingPod, namespaceLabels: [String: JSONObject]) -> Bool {
    matches(PodIndex.Identity(pod), namespaceLabels: namespaceLabels)
  }

  func matches(_ pod: PodIndex.Identity, namespaceLabels: [String: JSONObject]) -> Bool {
    guard selector.matches(pod.labels) else { return false }
    if namespaces.contains(pod.namespace) { return true }
    return namespaceSelector?.matches(namespaceLabels[pod.namespace] ?? [:]) ?? false
  }
}
