import JSONDocument
import KubernetesClient
import KubernetesCore

/// Numbers of pods by node slot. Nodes without any are absent.
typealias SlotCounts = [Int: Int]

/// One label of a pod.
struct PodLabel: Hashable, Sendable {
  var key: String
  var value: String

  static func all(in labels: JSONObject) -> [PodLabel] {
    labels.map { PodLabel(key: $0.0, value: $0.1.stringValue ?? "") }
  }

  /// Returns the distinct labels of which a matching pod has one; nil if it need not have any.
  static func anchors(of requirement: LabelSelector.Requirement) -> [PodLabel]? {
    switch requirement.operator {
    case .equals, .doubleEquals, .in:
      Set(requirement.values).map { PodLabel(key: requirement.key, value: $0) }
    default: nil
    }
  }
}

/// Indexes of the placed pods. A query costs time in proportion to its result, not to the cluster.
struct PodIndex: Sendable {
  /// The properties of a pod that selectors see. Replicas share them and are counted together.
  struct Identity: Hashable, Sendable {
    var namespace: String
    var labels: JSONObject
    var isBeingDeleted: Bool

    init(_ pod: SchedulingPod) {
      (namespace, labels, isBeingDeleted) = (pod.key.namespace, pod.labels, pod.isBeingDeleted)
    }
  }

  private struct Replicas {
    let identity: Identity
    var counts: SlotCounts = [:]
  }

  private var numbers: [Identity: Int] = [:]
  private var nextNumber: Int = 0
  private var replicas: [Int: Replicas] = [:]
  private var byLabel: [PodLabel: Set<Int>] = [:]
  private var byNamespace: [String: Set<Int>] = [:]
  /// The pods that are not terminating, by the UID of their controller.
  private(set) var byOwner: [String: SlotCounts] = [:]
  /// The UIDs of the pods that mount each PersistentVolumeClaim.
  private(set) var byClaim: [ObjectKey: Set<String>] = [:]
  /// Required anti-affinity terms.
  private(set) var antiAffinity: TermIndex = TermIndex()
  /// Preferred terms with their weights, and required affinity terms with weight 1.
  private(set) var preferences: TermIndex = TermIndex()

  mutating func add(_ pod: SchedulingPod, at slot: Int) {
    count(pod, at: slot, by: 1)
    for claim in pod.claims { byClaim[claim, default: []].insert(pod.uid) }
  }

  mutating func remove(_ pod: SchedulingPod, at slot: Int) {
    count(pod, at: slot, by: -1)
    for claim in pod.claims { byClaim.remove(pod.uid, under: claim) }
  }

  private mutating func count(_ pod: SchedulingPod, at slot: Int, by amount: Int) {
    let identity = Identity(pod)
    let number = numbers[identity] ?? register(identity)
    replicas[number]?.counts.adjust(slot, by: amount)
    if replicas[number]?.counts.isEmpty == true { unregister(identity, number) }
    if let owner = pod.ownerUID, !pod.isBeingDeleted {
      byOwner[owner, default: [:]].adjust(slot, by: amount)
      if byOwner[owner]?.isEmpty == true { byOwner[owner] = nil }
    }
    for term in pod.antiAffinity { antiAffinity.count(term, weight: 1, at: slot, by: amount) }
    for term in pod.affinity { preferences.count(term, weight: 1, at: slot, by: amount) }
    for (weight, term) in pod.preferredAffinity {
      preferences.count(term, weight: Int(weight), at: slot, by: amount)
    }
  }

  private mutating func register(_ identity: Identity) -> Int {
    nextNumber += 1
    let number = nextNumber
    numbers[identity] = number
    replicas[number] = Replicas(identity: identity)
    byNamespace[identity.namespace, default: []].insert(number)
    for label in PodLabel.all(in: identity.labels) { byLabel[label, default: []].insert(number) }
    return number
  }

  private mutating func unregister(_ identity: Identity, _ number: Int) {
    numbers[identity] = nil
    replicas[number] = nil
    byNamespace.remove(number, under: identity.namespace)
    for label in PodLabel.all(in: identity.labels) { byLabel.remove(number, under: label) }
  }

  /// Calls `body` for each set of replicas that the selector matches.
  ///
  /// - Parameter namespaces: nil for all namespaces.
  func forEach(
    matching selector: LabelSelector, in namespaces: Set<String>?,
    _ body: (Identity, SlotCounts) -> Void
  ) {
    guard !selector.matchesNothing else { return }
    // Each choice is a list of disjoint sets whose union holds every match.
    var choices: [[Set<Int>]] = selector.requirements.compactMap { requirement in
      PodLabel.anchors(of: requirement)?.compactMap { byLabel[$0] }
    }
    if let namespaces { choices.append(namespaces.compactMap { byNamespace[$0] }) }
    func size(_ sets: [Set<Int>]) -> Int { sets.reduce(0) { $0 + $1.count } }
    let candidates = choices.min { size($0) < size($1) } ?? Array(byNamespace.values)
    for number in candidates.joined() {
      guard let found = replicas[number], namespaces?.contains(found.identity.namespace) ?? true,
        selector.matches(found.identity.labels)
      else { continue }
      body(found.identity, found.counts)
    }
  }
}
