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

  /// Whether a node counts for the pod at all.
  func admits(_ node: NodeEligibility) -> Bool {
    (!honorsAffinity || node.matchesAffinity) && (!honorsTaints || node.toleratesTaints)
  }

  func includes(_ pod: SchedulingPod) -> Bool {
    switch group {
    case .selected(let selector): selector.matches(pod.labels)
    case .owned(let uid): pod.ownerUID == uid
    }
  }

  /// Calls `body` with the number of the group's pods on a node, without terminating ones.
  /// A slot may come twice.
  func forEachPod(
    in namespace: String, of cluster: ClusterSnapshot, _ body: (_ slot: Int, _ count: Int) -> Void
  ) {
    switch group {
    case .owned(let uid):
      for (slot, count) in cluster.pods.byOwner[uid] ?? [:] { body(slot, count) }
    case .selected(let selector):
      guard !countsNothing else { return }
      cluster.pods.forEach(matching: selector, in: [namespace]) { identity, counts in
        guard !identity.isBeingDeleted else { return }
        for (slot, count) in counts { body(slot, count) }
      }
    }
  }

  func count(among pods: [SchedulingPod], in namespace: String) -> Int {
    guard !countsNothing else { return 0 }
    return pods.count { $0.key.namespace == namespace && !$0.isBeingDeleted && includes($0) }
  }

  /// As upstream, an empty selector counts no pod.
  private var countsNothing: Bool {
    guard case .selected(let selector) = group else { return false }
    return selector.requirements.isEmpty
  }
}
