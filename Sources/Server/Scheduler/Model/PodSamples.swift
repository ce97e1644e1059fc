import JSONDocument
import KubernetesCore

/// Reads pods, and reuses the parsed spec of an earlier pod of the same owner. Pure.
///
/// The pods of one template, and the versions of one pod, differ in little but name and status.
struct PodSamples: Sendable {
  /// The number of owners at which the samples are dropped.
  private static let limit: Int = 256

  /// By `SchedulingPod.ownerUID`. No sample is being resized.
  private var samples: [String: SchedulingPod] = [:]

  /// Returns the same as `SchedulingPod(object)`.
  mutating func read(_ object: JSONValue) -> SchedulingPod {
    guard let owner = SchedulingPod.ownerUID(of: object),
      PodDemand.held(by: object).isIdentical(to: object)
    else { return SchedulingPod(object) }
    if let pod = samples[owner]?.sibling(object) { return pod }
    let pod = SchedulingPod(object)
    if samples.count >= Self.limit { samples = [:] }
    samples[owner] = pod
    return pod
  }
}

extension SchedulingPod {
  /// Reads a pod of the same owner; nil if its namespace, labels or spec, apart from the node,
  /// differ from this pod's.
  fileprivate func sibling(_ other: JSONValue) -> SchedulingPod? {
    let metadata = other.meta
    let spec = CoreV1.Pod(other).spec
    guard metadata.namespace == key.namespace, metadata.labelObject ?? [:] == labels,
      spec.equalsApartFromNode(CoreV1.Pod(object).spec)
    else { return nil }
    var pod = self
    pod.key = other.key
    pod.uid = metadata.uid
    pod.nodeName = spec.nodeName
    pod.isBeingDeleted = metadata.isBeingDeleted
    pod.object = other
    pod.deviceClaims = DeviceClaimReference.all(of: other)
    // The claim of an ephemeral volume is named after its pod.
    if !claims.isEmpty { pod.claims = Self.claims(of: other) }
    return pod
  }
}

extension CoreV1.PodSpec {
  fileprivate func equalsApartFromNode(_ other: CoreV1.PodSpec) -> Bool {
    guard let own = json.objectValue, let others = other.json.objectValue else { return false }
    let node = "nodeName"
    return own.count - (own.contains(node) ? 1 : 0)
      == others.count - (others.contains(node) ? 1 : 0)
      && own.allSatisfy { name, value in name == node || others[name] == value }
  }
}
