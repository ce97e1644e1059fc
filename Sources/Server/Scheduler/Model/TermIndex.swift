import JSONDocument
import KubernetesClient

/// The distinct affinity terms of placed pods, found by the labels of a pod that they may match.
struct TermIndex: Sendable {
  struct Match {
    var topologyKey: String
    var weight: Int
    /// The pods that have the term.
    var counts: SlotCounts
  }

  /// A namespace and a label that a pod needs in order to match a term; nil stands for any.
  private struct Anchor: Hashable {
    var namespace: String?
    var label: PodLabel?
  }

  private struct WeightedTerm: Hashable {
    var term: PodAffinityTerm
    var weight: Int
  }

  private var terms: [Anchor: [WeightedTerm: SlotCounts]] = [:]

  mutating func count(_ term: PodAffinityTerm, weight: Int, at slot: Int, by amount: Int) {
    let namespace = term.fixedNamespaces.flatMap { $0.count == 1 ? $0.first : nil }
    let labels: [PodLabel?] =
      term.selector.requirements.lazy.compactMap(PodLabel.anchors).first ?? [nil]
    let key = WeightedTerm(term: term, weight: weight)
    for label in labels {
      let anchor = Anchor(namespace: namespace, label: label)
      terms[anchor, default: [:]][key, default: [:]].adjust(slot, by: amount)
      guard amount < 0 else { continue }
      if terms[anchor]?[key]?.isEmpty == true { terms[anchor]?[key] = nil }
      if terms[anchor]?.isEmpty == true { terms[anchor] = nil }
    }
  }

  /// Returns each term that matches the pod, once.
  func matches(of pod: SchedulingPod, namespaceLabels: [String: JSONObject]) -> [Match] {
    guard !terms.isEmpty else { return [] }
    var matches: [Match] = []
    let labels: [PodLabel?] = PodLabel.all(in: pod.labels) + [nil]
    for label in labels {
      for namespace in [pod.key.namespace, nil] {
        for (key, counts) in terms[Anchor(namespace: namespace, label: label)] ?? [:]
        where key.term.matches(pod, namespaceLabels: namespaceLabels) {
          matches.append(
            Match(topologyKey: key.term.topologyKey, weight: key.weight, counts: counts))
        }
      }
    }
    return matches
  }
}
