import JSONDocument
import KubernetesClient
import KubernetesCore

/// What keeps a pod off a node, judged by the node alone. Each gives upstream's reasons, or none.
///
/// The results are constants, so that rejecting a node allocates nothing.
enum NodeFilters {
  private static let cordoned = [Obstacle("node(s) were unschedulable")]
  private static let tainted = [Obstacle("node(s) had untolerated taint(s)")]
  private static let unselected = [Obstacle("node(s) didn't match Pod's node affinity/selector")]
  private static let portInUse = [
    Obstacle("node(s) didn't have free ports for the requested pod ports", mayYield: true)
  ]
  private static let diskInUse = [Obstacle("node(s) had no available disk", mayYield: true)]

  private static let shortageReasons = [
    "Too many pods", "Insufficient cpu", "Insufficient memory", "Insufficient ephemeral-storage",
  ]
  /// Set in a shortage mask if the request exceeds the whole node, so that preemption cannot help.
  private static let tooLarge = 16
  /// The obstacles for each mask: one bit for each of `shortageReasons`, and `tooLarge`.
  private static let shortages: [[Obstacle]] = (0..<32).map { mask in
    shortageReasons.enumerated().filter { mask & (1 << $0.offset) != 0 }
      .map { Obstacle($0.element, mayYield: mask & tooLarge == 0) }
  }

  static func reasons(_ eligibility: NodeEligibility) -> [Obstacle] {
    if !eligibility.toleratesCordon { return cordoned }
    if !eligibility.toleratesTaints { return tainted }
    return eligibility.matchesAffinity ? [] : unselected
  }

  /// Checks ports, resources, features and disks.
  static func reasons(_ pod: SchedulingPod, _ node: SchedulingNode) -> [Obstacle] {
    if pod.hostPorts.contains(where: { wanted in
      node.hostPorts.keys.contains { $0.conflicts(with: wanted) }
    }) {
      return portInUse
    }
    let lacking = lacking(pod, node)
    if !lacking.isEmpty { return lacking }
    if !pod.neededFeatures.isEmpty, !pod.neededFeatures.isSubset(of: node.facts.features) {
      return [FeatureFilter.obstacle]
    }
    if pod.disks.contains(where: { wanted in
      node.pods.values.contains { $0.disks.contains { $0.conflicts(with: wanted) } }
    }) {
      return diskInUse
    }
    return []
  }

  private static func lacking(_ pod: SchedulingPod, _ node: SchedulingNode) -> [Obstacle] {
    func shortage(_ bit: Int, _ wanted: Int64, _ used: Int64, _ total: Int64) -> Int {
      guard wanted > 0, wanted > total &- used else { return 0 }
      return wanted > total ? bit | tooLarge : bit
    }
    let facts = node.facts
    var mask = Int64(node.pods.count) >= facts.maximumPods ? 1 : 0
    mask |= shortage(2, pod.requests.milliCPU, node.used.milliCPU, facts.allocatable.milliCPU)
    mask |= shortage(4, pod.requests.memory, node.used.memory, facts.allocatable.memory)
    mask |= shortage(
      8, pod.requests.ephemeralStorage, node.used.ephemeralStorage,
      facts.allocatable.ephemeralStorage)
    guard !pod.requests.extended.isEmpty else { return mask == 0 ? [] : shortages[mask] }
    var names: [String] = []
    for (name, amount) in pod.requests.extended
    where !(pod.deviceResources.contains(name) && node.lacks(name)) {
      let found = shortage(
        1, amount, node.used.extended[name] ?? 0, facts.allocatable.extended[name] ?? 0)
      if found != 0 { names.append(name) }
      mask |= found & tooLarge
    }
    return shortages[mask]
      + names.sorted().map { Obstacle("Insufficient \($0)", mayYield: mask & tooLarge == 0) }
  }
}
