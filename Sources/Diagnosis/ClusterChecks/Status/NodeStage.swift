import JSONDocument
import KubernetesCore

/// The place of a node in its life cycle.
enum NodeStage {
  case joining, serving
  /// Shut down after a cordon or an autoscaler's taint, or deleted.
  case leaving
  /// Not ready, although it is neither joining nor leaving.
  case lost
}

extension StateReader {
  private static let joinSeconds: Int64 = 600
  private static let removalTaints: Set<String> = [
    "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted", "karpenter.sh/disruption",
  ]

  /// A node that the caller may not read is assumed to serve.
  func stage(ofNode name: String) -> NodeStage {
    let subject = Subject(.nodes, name: name)
    guard let node = object(subject).map(CoreV1.Node.init) else {
      return lacksOptional(subject) ? .leaving : .serving
    }
    guard let ready = node.status.conditions.first(where: { $0.type == "Ready" }),
      ready.status != "True"
    else { return .serving }
    if node.spec.unschedulable == true || node.metadata.isBeingDeleted
      || node.spec.taints.contains(where: { Self.removalTaints.contains($0.key) })
    {
      return .leaving
    }
    let hasGoneSilent = ready.status == "Unknown" && ready.reason != "NodeStatusNeverUpdated"
    return hasGoneSilent
      || hasWaited(since: node.metadata.creationTimestamp, seconds: Self.joinSeconds)
      ? .lost : .joining
  }

  /// Returns the lost nodes that have one of the pods, sorted.
  func lostNodes(of pods: some Sequence<CoreV1.Pod>) -> [Subject] {
    Set(pods.map(\.spec.nodeName)).sorted().filter { stage(ofNode: $0) == .lost }
      .map { Subject(.nodes, name: $0) }
  }

  /// Whether Cluster Autoscaler or Karpenter adds nodes for unschedulable pods.
  var hasNodeAutoscaler: Bool {
    [
      Subject(.definitions, name: "nodepools.karpenter.sh"),
      Subject(.configMaps, namespace: "kube-system", name: "cluster-autoscaler-status"),
    ].contains { object($0) != nil }
  }

  /// Whether a pod is unschedulable, and has not been for longer than a new node takes.
  func awaitsNode(_ pod: CoreV1.Pod) -> Bool {
    pod.isUnschedulable
      && !hasWaited(
        since: pod.condition("PodScheduled")?.lastTransitionTime ?? pod.metadata.creationTimestamp)
  }

  /// Whether all pods of a Service wait for an autoscaler's nodes.
  func awaitsNodes(for service: Subject) -> Bool {
    guard earlier == nil else { return false }
    let all = backends(of: service).flatMap { pods(of: $0) }
    return !all.isEmpty && all.allSatisfy(awaitsNode) && hasNodeAutoscaler
  }
}
