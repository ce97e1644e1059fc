import JSONDocument
import KubernetesCore

/// The results of the filters that no other pod can influence, for one pod and one node.
struct NodeEligibility: Sendable {
  private static let cordon: JSONValue = [
    "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule",
  ]

  /// The node is schedulable, or the pod tolerates that it is not.
  private(set) var toleratesCordon: Bool = false
  private(set) var toleratesTaints: Bool = false
  /// The node matches `nodeSelector` and the required node affinity.
  private(set) var matchesAffinity: Bool = false

  init(of pod: SchedulingPod, for node: SchedulingNode) {
    guard node.exists else { return }
    toleratesCordon = !node.facts.isUnschedulable || pod.tolerates(Self.cordon)
    toleratesTaints = node.facts.taints.allSatisfy {
      $0["effect"] == "PreferNoSchedule" || pod.tolerates($0)
    }
    matchesAffinity =
      pod.nodeSelector.allSatisfy { node.labels[$0.0] == $0.1 }
      && pod.requiredNodeTerms?.contains { $0.matches(node) } ?? true
  }

  var isEligible: Bool { toleratesCordon && toleratesTaints && matchesAffinity }
}
