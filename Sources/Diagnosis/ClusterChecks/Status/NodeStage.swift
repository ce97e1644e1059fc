import JSONDocument
import KubernetesCore

/// The place of a node in its life cycle.
enum NodeStage {
  case joining, serving
  /// Shut down after a drain or an autoscaler's taint, or deleted.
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
    if node.metadata.isBeingDeleted
      || node.spec.taints.contains(where: { Self.removalTaints.contains($0.key) })
      || node.spec.unschedulable == true && !undrainedNodes.contains(name)
    {
      return .leaving
    }
    let hasGoneSilent = ready.status == "Unknown" && ready.reason != "NodeStatusNeverUpdated"
    return hasGoneSilent
      || hasWaited(since: node.metadata.creationTimestamp, seconds: Self.joinSeconds)
      ? .lost : .joining
  }

  /// The nodes with a pod that a drain would remove.
  private var undrainedNodes: Set<String> {
    shared("undrained", for: Subject(.pods)) {
      let pods = list(Subject(.pods)).lazy.map { CoreV1.Pod($0.value) }
      return Set(pods.filter { !$0.isTerminal && !$0.belongsToNode }.map(\.spec.nodeName))
    }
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

extension CoreV1.Pod {
  /// Whether it comes and goes with its node.
  var belongsToNode: Bool { ["DaemonSet", "Node"].contains(metadata.controller?.kind) }
}
