import JSONDocument
import KubernetesClient
import KubernetesCore

/// What keeps a pod off a node, judged by the node alone. Each gives upstream's reasons, or none.
enum NodeFilters {
  static let unschedulableTaint = "node.kubernetes.io/unschedulable"

  static func reasons(_ pod: SchedulingPod, _ node: SchedulingNode) -> [Obstacle] {
    if !pod.nodeName.isEmpty, pod.nodeName != node.name {
      return [Obstacle("node(s) didn't match the requested node name")]
    }
    if node.isUnschedulable {
      let taint: JSONValue = ["key": .string(unschedulableTaint), "effect": "NoSchedule"]
      if !pod.tolerations.contains(where: { Toleration.tolerates($0, taint: taint) }) {
        return [Obstacle("node(s) were unschedulable")]
      }
    }
    if !toleratesTaints(pod, node) { return [Obstacle("node(s) had untolerated taint(s)")] }
    if !matchesAffinity(pod, node) {
      return [Obstacle("node(s) didn't match Pod's node affinity/selector")]
    }
    if !pod.hostPorts.isEmpty,
      pod.hostPorts.contains(where: { wanted in
        node.hostPorts.keys.contains { $0.conflicts(with: wanted) }
      })
    {
      return [
        Obstacle("node(s) didn't have free ports for the requested pod ports", mayYield: true)
      ]
    }
    let lacking = lacking(pod, node)
    if lacking.isEmpty, !pod.neededFeatures.isSubset(of: node.features) {
      return [FeatureFilter.obstacle]
    }
    return lacking
  }

  static func toleratesTaints(_ pod: SchedulingPod, _ node: SchedulingNode) -> Bool {
    node.taints.allSatisfy { taint in
      taint["effect"] == "PreferNoSchedule"
        || pod.tolerations.contains { Toleration.tolerates($0, taint: taint) }
    }
  }

  static func matchesAffinity(_ pod: SchedulingPod, _ node: SchedulingNode) -> Bool {
    for (key, value) in pod.nodeSelector where node.labels[key] != value { return false }
    guard let terms = pod.requiredNodeTerms else { return true }
    return terms.contains { $0.matches(node) }
  }

  private static func lacking(_ pod: SchedulingPod, _ node: SchedulingNode) -> [Obstacle] {
    var reasons: [String] = []
    var mayYield = true
    if Int64(node.pods.count) + 1 > node.maximumPods { reasons.append("Too many pods") }
    func check(_ name: String, _ wanted: Int64, _ used: Int64, _ total: Int64) {
      if wanted > 0, wanted > total &- used {
        reasons.append("Insufficient \(name)")
        // Nobody who goes makes a node larger.
        if wanted > total { mayYield = false }
      }
    }
    let (wanted, used, total) = (pod.requests, node.used, node.allocatable)
    check("cpu", wanted.milliCPU, used.milliCPU, total.milliCPU)
    check("memory", wanted.memory, used.memory, total.memory)
    check(
      "ephemeral-storage", wanted.ephemeralStorage, used.ephemeralStorage, total.ephemeralStorage)
    for (name, amount) in wanted.extended.sorted(by: { $0.key < $1.key })
    where !(pod.deviceResources.contains(name) && node.lacks(name)) {
      check(name, amount, used.extended[name] ?? 0, total.extended[name] ?? 0)
    }
    return reasons.map { Obstacle($0, mayYield: mayYield) }
  }
}
