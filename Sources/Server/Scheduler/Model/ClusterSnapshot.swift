import JSONDocument
import KubernetesClient
import KubernetesCore

/// The nodes and what is on them: what a scheduling decision is made from.
public struct ClusterSnapshot: Sendable {
  private(set) var nodes = NodeTable()
  private(set) var pods = PodIndex()
  private var slotOfPod: [String: Int] = [:]
  /// How many nodes have an image.
  private(set) var imageNodes: [String: Int] = [:]
  /// How many pods there are of each priority.
  private var priorities: [Int64: Int] = [:]
  /// Pods to which others give way, by node and uid, until they are placed.
  private var nominated: [String: [String: SchedulingPod]] = [:]
  private var nominatedNodes: [String: String] = [:]
  /// The selectors of services, by namespace and name.
  private(set) var services: [String: [String: LabelSelector]] = [:]
  public var namespaceLabels: [String: JSONObject] = [:]
  var storage = StorageSnapshot()
  var devices = DeviceSnapshot()
  var budgets = DisruptionBudgets()
  var gangs: RunningGangs = RunningGangs()
  /// The position in `NodeTable.samplingOrder` at which the next search starts.
  var searchStart: Int = 0

  public init() {}

  public init(nodes: [JSONValue], pods: [JSONValue] = []) {
    for node in nodes { setNode(node) }
    for pod in pods { add(SchedulingPod(pod)) }
  }

  /// Tells whether the change may let a pod in that was turned away.
  @discardableResult
  public mutating func setNode(_ node: JSONValue) -> Bool {
    let facts = NodeFacts(name: node.meta.name, node)
    count(images: images(of: facts.name), facts.images)
    return nodes.set(facts)
  }

  private func images(of name: String) -> [String: Int64] {
    nodes[name].flatMap { $0.exists ? $0.facts.images : nil } ?? [:]
  }

  private mutating func count(images old: [String: Int64], _ new: [String: Int64]) {
    guard old.keys != new.keys else { return }
    for image in new.keys where old[image] == nil { imageNodes.adjust(image, by: 1) }
    for image in old.keys where new[image] == nil { imageNodes.adjust(image, by: -1) }
  }

  public mutating func removeNode(_ name: String) {
    count(images: images(of: name), [:])
    nodes.removeNode(name)
  }

  /// Puts a pod on its node, also one that was elsewhere before, and returns its previous version.
  @discardableResult
  public mutating func add(_ pod: SchedulingPod) -> SchedulingPod? {
    if let slot = slotOfPod[pod.uid], let old = nodes.slots[slot].pods[pod.uid],
      old.occupiesEqually(pod)
    {
      nodes.refresh(pod, at: slot)
      return old
    }
    let old = remove(pod.uid)
    let slot = nodes.add(pod)
    slotOfPod[pod.uid] = slot
    pods.add(pod, at: slot)
    gangs.add(pod)
    priorities.adjust(pod.priority, by: 1)
    return old
  }

  @discardableResult
  public mutating func remove(_ uid: String) -> SchedulingPod? {
    guard let slot = slotOfPod.removeValue(forKey: uid), let pod = nodes.removePod(uid, at: slot)
    else { return nil }
    pods.remove(pod, at: slot)
    gangs.remove(pod)
    priorities.adjust(pod.priority, by: -1)
    return pod
  }

  func placedPod(_ uid: String) -> SchedulingPod? {
    slotOfPod[uid].flatMap { nodes.slots[$0].pods[uid] }
  }

  mutating func setService(_ key: ObjectKey, _ service: JSONValue?) {
    let labels = service?.at("spec", "selector")?.objectValue
    services[key.namespace, default: [:]][key.name] = labels.flatMap { labels in
      let requirements = labels.map { label, value in
        LabelSelector.Requirement(
          key: label, operator: .in, values: [value.stringValue ?? ""])
      }
      return requirements.isEmpty ? nil : LabelSelector(requirements: requirements)
    }
    if services[key.namespace]?.isEmpty == true { services[key.namespace] = nil }
  }

  /// The uids of pods on existing nodes that name a claim.
  func users(of claim: ObjectKey, except uid: String) -> [String] {
    (pods.byClaim[claim] ?? []).filter { user in
      user != uid && slotOfPod[user].map { nodes.slots[$0].exists } ?? false
    }
  }

  func hasPods(below priority: Int64) -> Bool { priorities.keys.contains { $0 < priority } }

  /// Calls `body` with the number of pods on a node that match all terms. A slot may come twice.
  func forEachPod(matching terms: [PodAffinityTerm], _ body: (_ slot: Int, _ count: Int) -> Void) {
    guard let first = terms.first else { return }
    pods.forEach(matching: first.selector, in: first.fixedNamespaces) { identity, counts in
      guard terms.allSatisfy({ $0.matches(identity, namespaceLabels: namespaceLabels) }) else {
        return
      }
      for (slot, count) in counts { body(slot, count) }
    }
  }

  /// Fills the node caches for a decision on the pod.
  mutating func prepare(for pod: SchedulingPod) {
    var keys = [SpreadConstraint.hostname, SpreadConstraint.zone]
    keys += pod.spread.map(\.topologyKey)
    keys += (pod.affinity + pod.antiAffinity + pod.preferredAffinity.map(\.term)).map(\.topologyKey)
    for index in [pods.antiAffinity, pods.preferences] {
      keys += index.matches(of: pod, namespaceLabels: namespaceLabels).map(\.topologyKey)
    }
    nodes.prepare(for: pod, topologyKeys: keys)
  }

  // MARK: Nominations

  var hasNominations: Bool { !nominated.isEmpty }

  /// Keeps the room that pods of lower priority give up for `pod`.
  mutating func nominate(_ pod: SchedulingPod, on node: String) {
    withdraw(pod.uid)
    nominated[node, default: [:]][pod.uid] = pod
    nominatedNodes[pod.uid] = node
  }

  /// Ends a pod's nomination, and returns the node that it was for.
  @discardableResult
  mutating func withdraw(_ uid: String) -> String? {
    guard let node = nominatedNodes.removeValue(forKey: uid) else { return nil }
    nominated[node]?[uid] = nil
    if nominated[node]?.isEmpty == true { nominated[node] = nil }
    return node
  }

  func nominatedNode(of uid: String) -> String? { nominatedNodes[uid] }

  /// The pods nominated for a node that `pod` may not displace.
  func nominees(on node: String, against pod: SchedulingPod) -> [SchedulingPod] {
    nominated[node]?.values.filter { $0.uid != pod.uid && $0.priority >= pod.priority } ?? []
  }
}
