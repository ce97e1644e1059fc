import JSONDocument
import KubernetesClient
import KubernetesCore

/// A node with the pods that are bound or assumed on it.
public struct SchedulingNode: Sendable {
  /// The node's index in `NodeTable`, and in every array that is indexed by node.
  let slot: Int
  var facts: NodeFacts
  /// False while pods are known on it whose node is not.
  public internal(set) var exists = false
  public private(set) var used = Resources()
  /// With upstream's small amounts for containers that ask for nothing, so that these spread too.
  private(set) var usedForScore = Resources()
  public private(set) var pods: [String: SchedulingPod] = [:]
  private(set) var hostPorts: [SchedulingPod.HostPort: Int] = [:]

  init(name: String, slot: Int) {
    self.slot = slot
    facts = NodeFacts(name: name)
  }

  public var name: String { facts.name }
  public var labels: JSONObject { facts.labels }

  /// Whether there is nothing of a resource, so that only devices could serve who asks for it.
  func lacks(_ resource: String) -> Bool { (facts.allocatable.extended[resource] ?? 0) <= 0 }

  mutating func add(_ pod: SchedulingPod) {
    remove(pod.uid)
    pods[pod.uid] = pod
    used.add(pod.requests)
    usedForScore.add(pod.requestsForScore)
    for port in pod.hostPorts { hostPorts[port, default: 0] += 1 }
  }

  /// Replaces a pod by a version with the same requests and ports.
  mutating func refresh(_ pod: SchedulingPod) { pods[pod.uid] = pod }

  @discardableResult
  mutating func remove(_ uid: String) -> SchedulingPod? {
    guard let pod = pods.removeValue(forKey: uid) else { return nil }
    if used.isEndless || usedForScore.isEndless {
      (used, usedForScore) = (Resources(), Resources())
      for other in pods.values {
        used.add(other.requests)
        usedForScore.add(other.requestsForScore)
      }
    } else {
      used.add(pod.requests, sign: -1)
      usedForScore.add(pod.requestsForScore, sign: -1)
    }
    for port in pod.hostPorts { hostPorts.adjust(port, by: -1) }
    return pod
  }
}
