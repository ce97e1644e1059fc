import JSONDocument
import KubernetesCore

/// A union of label selectors that is matched without visiting each of them.
///
/// A driver for local storage publishes one selector per node.
struct NodeSelectorSet: Sendable {
  /// The selectors by one label that they require, and its value.
  private var byLabel: [String: [String: [LabelSelector]]] = [:]
  private var others: [LabelSelector] = []

  init(_ selectors: some Sequence<LabelSelector>) {
    for selector in selectors {
      if let label = selector.requirements.first(where: { $0.operator == .equals }),
        let value = label.values.first
      {
        byLabel[label.key, default: [:]][value, default: []].append(selector)
      } else {
        others.append(selector)
      }
    }
  }

  func matches(_ labels: JSONObject) -> Bool {
    others.contains { $0.matches(labels) }
      || byLabel.contains { key, byValue in
        labels[key]?.stringValue.flatMap { byValue[$0] }?.contains { $0.matches(labels) } ?? false
      }
  }
}
