import JSONDocument
import KubernetesClient
import KubernetesCore

/// The nodes and what is on them: what a scheduling decision is made from.
public struct ClusterSnapshot: Sendable {
  public private(set) var nodes: [String: SchedulingNode] = [:]
  /// Sorted names of the nodes that exist; so that decisions depend on no hash order.
  private(set) var names: [String] = []
  private var nodeOfPod: [String: String] = [:]
  /// Pods with required anti-affinity, which bars others.
  private(set) var repelling: [String: SchedulingPod] = [:]
  /// Pods that would have some others near or far.
  private(set) var sociable: [String: SchedulingPod] = [:]
  /// How many nodes have an image.
  private(set) var imageNodes: [String: Int] = [:]
  /// How many pods there are of each priority.
  private var priorities: [Int64: Int] = [:]
  /// Pods to which others give way, by node and uid, until they are placed.
  private var nominated: [String: [String: SchedulingPod]] = [:]
  /// The selectors of services, by namespace and name.
  private(set) var services: [String: [String: LabelSelector]] = [:]
  public var namespaceLabels: [String: JSONObject] = [:]
  var storage = StorageSnapshot()
  var devices = DeviceSnapshot()
  var budgets = DisruptionBudgets()

  public init() {}

  public init(nodes: [JSONValue], pods: [JSONValue] = []) {
    for node in nodes { setNode(node) }
    for pod in pods { add(SchedulingPod(pod)) }
  }

  /// Tells whether the change may let a pod in that was turned away.
  @discardableResult
  public mutating func setNode(_ node: JSONValue) -> Bool {
    let name = node.meta.name
    let existed = nodes[name]?.exists ?? false
    let images = existed ? nodes[name]?.images ?? [:] : [:]
    let matters = nodes[name, default: SchedulingNode(name: name)].update(node)
    count(images: images, nodes[name]?.images ?? [:])
    if !existed {
      let position = names.firstIndex { $0 > name } ?? names.endIndex
      names.insert(name, at: position)
    }
    return matters
  }

  private mutating func count(images old: [String: Int64], _ new: [String: Int64]) {
    guard old.keys != new.keys else { return }
    for image in new.keys where old[image] == nil { imageNodes[image, default: 0] += 1 }
    for image in old.keys where new[image] == nil {
      imageNodes[image, default: 1] -= 1
      if imageNodes[image] == 0 { imageNodes[image] = nil }
    }
  }

  public mutating func removeNode(_ name: String) {
    if let node = nodes[name], node.exists { count(images: node.images, [:]) }
    names.removeAll { $0 == name }
    nodes[name]?.exists = false
    if nodes[name]?.pods.isEmpty == true { nodes[name] = nil }
  }

  /// Puts a pod on its node, also one that was elsewhere before.
  public mutating func add(_ pod: SchedulingPod) {
    remove(pod.uid)
    nodes[pod.nodeName, default: SchedulingNode(name: pod.nodeName)].add(pod)
    nodeOfPod[pod.uid] = pod.nodeName
    priorities[pod.priority, default: 0] += 1
    if !pod.antiAffinity.isEmpty { repelling[pod.uid] = pod }
    if !pod.affinity.isEmpty || !pod.preferredAffinity.isEmpty { sociable[pod.uid] = pod }
  }

  @discardableResult
  public mutating func remove(_ uid: String) -> Bool {
    guard let name = nodeOfPod.removeValue(forKey: uid) else { return false }
    if let priority = nodes[name]?.pods[uid]?.priority {
      priorities[priority, default: 1] -= 1
      if priorities[priority] == 0 { priorities[priority] = nil }
    }
    nodes[name]?.remove(uid)
    repelling[uid] = nil
    sociable[uid] = nil
    if let node = nodes[name], !node.exists, node.pods.isEmpty { nodes[name] = nil }
    return true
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

  /// The uids of pods on nodes that name a claim.
  func users(of claim: ObjectKey, except uid: String) -> [String] {
    existing.flatMap { node in
      node.pods.values.filter { $0.uid != uid && $0.claims.contains(claim) }.map(\.uid)
    }
  }

  func hasPods(below priority: Int64) -> Bool { priorities.keys.contains { $0 < priority } }

  // MARK: Nominations

  var hasNominations: Bool { !nominated.isEmpty }

  /// Keeps the room that pods of lower priority give up for `pod`.
  mutating func nominate(_ pod: SchedulingPod, on node: String) {
    withdraw(pod.uid)
    nominated[node, default: [:]][pod.uid] = pod
  }

  mutating func withdraw(_ uid: String) {
    guard !nominated.isEmpty, let node = nominatedNode(of: uid) else { return }
    nominated[node]?[uid] = nil
    if nominated[node]?.isEmpty == true { nominated[node] = nil }
  }

  func nominatedNode(of uid: String) -> String? {
    nominated.first { $0.value[uid] != nil }?.key
  }

  /// The node as `pod` finds it: with the pods to which it may not be preferred.
  func withNominated(_ node: SchedulingNode, for pod: SchedulingPod) -> SchedulingNode {
    guard let waiting = nominated[node.name] else { return node }
    var node = node
    for other in waiting.values where other.uid != pod.uid && other.priority >= pod.priority {
      node.add(other)
    }
    return node
  }

  var existing: some Sequence<SchedulingNode> { names.lazy.compactMap { nodes[$0] } }
}
