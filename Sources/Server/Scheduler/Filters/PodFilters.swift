/// All filters for one pod, in upstream's order, with their cluster-wide state computed once.
struct PodFilters {
  /// The pod, with the extended resources that devices may serve.
  let pod: SchedulingPod
  let volumes: VolumeFilter?
  private(set) var devices: DeviceFilter?
  private let spread: SpreadFilter?
  private let affinity: AffinityFilter?
  /// Large optional structs are expensive to unwrap for each node.
  private let hasVolumes: Bool
  private let hasDevices: Bool

  init(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
    self.pod = pod.served(by: cluster.devices)
    volumes = VolumeFilter(pod, cluster)
    devices = DeviceFilter(self.pod, cluster.devices)
    spread = SpreadFilter(pod, cluster)
    affinity = AffinityFilter(pod, cluster)
    (hasVolumes, hasDevices) = (volumes != nil, devices != nil)
  }

  /// The reason that keeps the pod off every node alike, if there is one.
  var blocker: String? {
    if pod.namedNodes?.isEmpty == true { return "pod affinity terms conflict" }
    return volumes?.problem ?? devices?.problem
  }

  /// Runs all filters on a node.
  mutating func obstacles(
    _ node: SchedulingNode, _ eligibility: NodeEligibility, nominees: [SchedulingPod]
  ) -> [Obstacle] {
    guard eligibility.isEligible else { return NodeFilters.reasons(eligibility) }
    let found: [Obstacle]
    if nominees.isEmpty {
      found = conflicts(on: node, without: [], with: [])
    } else {
      var reserved = node
      for nominee in nominees { reserved.add(nominee) }
      found = conflicts(on: reserved, without: [], with: nominees)
    }
    return found.isEmpty ? deviceObstacles(node) : found
  }

  /// Runs the filters whose result depends on the node's pods.
  ///
  /// - Parameter node: The node with `gone` removed and `nominees` added.
  func conflicts(
    on node: SchedulingNode, without gone: [SchedulingPod], with nominees: [SchedulingPod]
  ) -> [Obstacle] {
    var found = NodeFilters.reasons(pod, node)
    if found.isEmpty, hasVolumes { found = volumes?.obstacles(node, without: gone) ?? [] }
    if found.isEmpty, let spread {
      found = spread.obstacles(at: node.slot, without: gone, with: nominees)
    }
    if found.isEmpty, let affinity {
      found = affinity.obstacles(node, without: gone, with: nominees)
    }
    return found
  }

  /// Tries to allocate the pod's devices on a node, and keeps the allocation.
  mutating func deviceObstacles(_ node: SchedulingNode) -> [Obstacle] {
    guard hasDevices, let obstacle = devices?.obstacle(node) else { return [] }
    return [obstacle]
  }
}
