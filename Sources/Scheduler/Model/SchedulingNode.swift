import JSONDocument
import KubernetesClient
import KubernetesCore

/// A node with the pods that are on it, or are about to be.
public struct SchedulingNode: Sendable {
  public let name: String
  public internal(set) var labels: JSONObject = [:]
  public internal(set) var taints: [JSONValue] = []
  public internal(set) var isUnschedulable = false
  public internal(set) var allocatable = Resources()
  /// The sizes of the images that it has.
  private(set) var images: [String: Int64] = [:]
  public internal(set) var maximumPods: Int64 = 0
  /// What it declares that it can do.
  private(set) var features: Set<String> = []
  /// False while pods are known on it whose node is not.
  public internal(set) var exists = false
  public private(set) var used = Resources()
  /// With upstream's small amounts for containers that ask for nothing, so that these spread too.
  private(set) var usedForScore = Resources()
  public private(set) var pods: [String: SchedulingPod] = [:]
  /// How many pods there are of each owner, without those that are being deleted.
  private(set) var ownerCounts: [String: Int] = [:]
  private(set) var hostPorts: [SchedulingPod.HostPort: Int] = [:]

  private static let largestImage: Int64 = 1 << 40

  init(name: String) { self.name = name }

  /// Whether a change of the node matters to any pod's fate.
  mutating func update(_ node: JSONValue) -> Bool {
    let old = (labels, taints, isUnschedulable, allocatable, maximumPods, exists)
    let oldFeatures = features
    labels = node.meta.labelObject ?? [:]
    taints = node.at("spec", "taints")?.arrayValue ?? []
    isUnschedulable = node.at("spec", "unschedulable")?.boolValue ?? false
    let list = node.at("status", "allocatable")?.objectValue
    allocatable = Resources(list)
    maximumPods =
      list?["pods"].flatMap { $0.stringValue ?? $0.intValue.map { String($0) } }
      .flatMap { Quantity(parsing: $0)?.value } ?? 0
    exists = true
    features = Set(
      node.at("status", "declaredFeatures")?.arrayValue?.compactMap(\.stringValue) ?? [])
    images = [:]
    for image in node.at("status", "images")?.arrayValue ?? [] {
      for name in image["names"]?.arrayValue ?? [] {
        // Anything may be said there, and sizes are summed up.
        let size = min(max(0, image["sizeBytes"]?.intValue ?? 0), Self.largestImage)
        if let name = name.stringValue { images[name] = size }
      }
    }
    return old != (labels, taints, isUnschedulable, allocatable, maximumPods, exists)
      || oldFeatures != features
  }

  /// Whether there is nothing of a resource, so that only devices could serve who asks for it.
  func lacks(_ resource: String) -> Bool { (allocatable.extended[resource] ?? 0) <= 0 }

  mutating func add(_ pod: SchedulingPod) {
    remove(pod.uid)
    pods[pod.uid] = pod
    used.add(pod.requests)
    usedForScore.add(pod.requestsForScore)
    if let owner = pod.ownerUID, !pod.isBeingDeleted { ownerCounts[owner, default: 0] += 1 }
    for port in pod.hostPorts { hostPorts[port, default: 0] += 1 }
  }

  mutating func remove(_ uid: String) {
    guard let pod = pods.removeValue(forKey: uid) else { return }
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
    if let owner = pod.ownerUID, !pod.isBeingDeleted {
      ownerCounts[owner, default: 1] -= 1
      if ownerCounts[owner] == 0 { ownerCounts[owner] = nil }
    }
    for port in pod.hostPorts {
      hostPorts[port, default: 1] -= 1
      if hostPorts[port] == 0 { hostPorts[port] = nil }
    }
  }
}
