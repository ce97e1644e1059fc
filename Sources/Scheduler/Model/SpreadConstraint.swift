import JSONDocument
import KubernetesCore

/// How evenly some pods are to be spread over the values of a label of nodes.
struct SpreadConstraint: Sendable {
  /// Which pods are counted, all of the namespace of the pod that is to be placed.
  enum Group: Sendable {
    case selected(LabelSelector)
    /// Those of one ReplicaSet, ReplicationController or StatefulSet.
    case owned(uid: String)
  }

  static let hostname = "kubernetes.io/hostname"
  static let zone = "topology.kubernetes.io/zone"

  var maxSkew: Int64
  var topologyKey: String
  var isHard = false
  var minDomains = 1
  var group: Group
  var honorsAffinity = true
  var honorsTaints = false

  init(_ constraint: JSONValue, labels: JSONObject) {
    maxSkew = max(1, constraint["maxSkew"]?.intValue ?? 1)
    topologyKey = constraint["topologyKey"]?.stringValue ?? ""
    isHard = constraint["whenUnsatisfiable"] != "ScheduleAnyway"
    minDomains = Int(clamping: constraint["minDomains"]?.intValue ?? 1)
    var selector = LabelSelector(object: constraint["labelSelector"])
    for label in (constraint["matchLabelKeys"]?.arrayValue ?? []).compactMap(\.stringValue) {
      guard let value = labels[label]?.stringValue else { continue }
      selector.requirements.append(.init(key: label, operator: .in, values: [value]))
    }
    group = .selected(selector)
    honorsAffinity = constraint["nodeAffinityPolicy"] != "Ignore"
    honorsTaints = constraint["nodeTaintsPolicy"] == "Honor"
  }

  /// What holds for pods that say nothing themselves; upstream's figures.
  static func defaults(for group: Group) -> [SpreadConstraint] {
    [(hostname, 3), (zone, 5)].map {
      SpreadConstraint(topologyKey: $0, maxSkew: $1, group: group)
    }
  }

  private init(topologyKey: String, maxSkew: Int64, group: Group) {
    (self.topologyKey, self.maxSkew, self.group) = (topologyKey, maxSkew, group)
  }

  func domain(_ node: SchedulingNode) -> String? { node.labels[topologyKey]?.stringValue }

  /// Whether a node counts for the pod at all.
  func admits(_ node: SchedulingNode, for pod: SchedulingPod) -> Bool {
    (!honorsAffinity || NodeFilters.matchesAffinity(pod, node))
      && (!honorsTaints || NodeFilters.toleratesTaints(pod, node))
  }

  func includes(_ pod: SchedulingPod) -> Bool {
    switch group {
    case .selected(let selector): selector.matches(pod.labels)
    case .owned(let uid): pod.ownerUID == uid
    }
  }

  /// The pods of the group on a node that are there to stay.
  func count(on node: SchedulingNode, for pod: SchedulingPod) -> Int64 {
    if case .owned(let uid) = group { return Int64(node.ownerCounts[uid] ?? 0) }
    return count(among: node.pods.values, for: pod)
  }

  func count(among others: some Collection<SchedulingPod>, for pod: SchedulingPod) -> Int64 {
    switch group {
    case .owned(let uid):
      return Int64(others.count { $0.ownerUID == uid && !$0.isBeingDeleted })
    case .selected(let selector):
      // As upstream: who selects all pods has none counted.
      if selector.requirements.isEmpty { return 0 }
      return Int64(
        others.count { other in
          other.key.namespace == pod.key.namespace && !other.isBeingDeleted
            && selector.matches(other.labels)
        })
    }
  }
}
