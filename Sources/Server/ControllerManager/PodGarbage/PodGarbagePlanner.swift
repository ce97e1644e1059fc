import JSONDocument
import KubernetesClient
import KubernetesCore

/// Which pods no kubelet will ever remove. Pure.
struct PodGarbagePlanner {
  /// Upstream's quarantine: a node may come back under its name.
  static let quarantineMilliseconds: Int64 = 40_000
  /// Upstream's terminated-pod-gc-threshold.
  static let maximumFinished = 12_500
  /// Says that a node is down for good: what its pods held may go to others.
  static let outOfService = "node.kubernetes.io/out-of-service"

  struct Garbage {
    var pod: JSONValue
    /// Its node is no more.
    var isOrphan = false

    /// - Parameter nodeDeletion: The revision that deleted the pod's node, or 0.
    func cause(nodeDeletion: UInt64) -> WriteCause {
      let node = CoreV1.Pod(pod).spec.nodeName
      if isOrphan {
        let seconds = PodGarbagePlanner.quarantineMilliseconds / 1_000
        return WriteCause(revision: nodeDeletion, reason: "node \(node) has been gone for \(seconds) s")
      }
      guard pod.meta.isBeingDeleted else {
        return WriteCause(reason: "more than \(PodGarbagePlanner.maximumFinished) pods have finished")
      }
      return WriteCause(versionOf: pod, reason: node.isEmpty ? "" : "node \(node) is out of service")
    }
  }

  /// When each node was first missed, in milliseconds of a monotonic clock.
  private var missedSince: [String: Int64] = [:]

  /// The nodes that have been missed for long enough: whether they are gone, the server knows.
  mutating func missing(pods: [JSONValue], nodes: Set<String>, now: Int64) -> Set<String> {
    var missed: [String: Int64] = [:]
    for pod in pods {
      let node = CoreV1.Pod(pod).spec.nodeName
      guard !node.isEmpty, !nodes.contains(node) else { continue }
      missed[node] = missedSince[node] ?? now
    }
    missedSince = missed
    return Set(
      missed.filter { now &- $0.value >= Self.quarantineMilliseconds }.map(\.key))
  }

  /// The names of the nodes that are not ready and are said to be out of service.
  static func outOfService(_ nodes: [JSONValue]) -> Set<String> {
    let found = nodes.filter { node in
      !CoreV1.Node(node).isReady
        && (node.at("spec", "taints")?.arrayValue ?? []).contains {
          $0["key"]?.stringValue == outOfService
        }
    }
    return Set(found.map(\.meta.name))
  }

  /// Pods to delete without grace.
  static func garbage(pods: [JSONValue], goneNodes: Set<String>, outOfService: Set<String> = [])
    -> [Garbage]
  {
    var garbage = pods.compactMap { pod -> Garbage? in
      let node = CoreV1.Pod(pod).spec.nodeName
      if goneNodes.contains(node) { return Garbage(pod: pod, isOrphan: true) }
      // One that was deleted before it was bound no kubelet knows.
      let isAbandoned = node.isEmpty || outOfService.contains(node)
      return isAbandoned && pod.meta.isBeingDeleted ? Garbage(pod: pod) : nil
    }
    let finished = pods.filter { CoreV1.Pod($0).isTerminal && !$0.meta.isBeingDeleted }
    if finished.count > maximumFinished {
      garbage += finished.sorted { $0.meta.creationText < $1.meta.creationText }
        .prefix(finished.count - maximumFinished).map { Garbage(pod: $0) }
    }
    return garbage
  }

  /// What the pod's status is patched with before it is deleted; nil: it has ended already. Without it
  /// a pod that a finalizer holds would run for ever, as far as its Job can see.
  static func failure(of garbage: Garbage, now: String) -> JSONValue? {
    guard !CoreV1.Pod(garbage.pod).isTerminal else { return nil }
    var status: JSONValue = ["phase": "Failed"]
    if garbage.isOrphan {
      status["conditions"] = [
        PodDisruption.condition(
          of: garbage.pod, reason: "DeletionByPodGC", message: "PodGC: node no longer exists",
          now: now)
      ]
    }
    return status
  }
}
