import JSONDocument

/// Where a pod goes, or why nowhere.
public enum Decision: Sendable, Hashable {
  /// What is to be written for the devices that it claims, before it is bound.
  case place(node: String, devices: [DeviceStep] = [])
  /// It will go to this node once its claims are bound; what is to be written for that, if anything.
  case awaitVolumes(node: String, steps: [VolumeStep])
  /// What keeps it off every node alike.
  case blocked(nodes: Int, reason: String)
  /// How many nodes gave each reason, and the names of those where other pods may make room.
  case unschedulable(nodes: Int, reasons: [String: Int], yielding: [String] = [])
  /// Something that it needs can't be made sense of.
  case failed(String)

  /// As `kubectl describe` shows it, in upstream's words.
  public var message: String {
    switch self {
    case .place(let node, _): return "assigned to \(node)"
    case .awaitVolumes(let node, _): return "waiting for volumes on \(node)"
    case .blocked(let nodes, let reason): return "0/\(nodes) nodes are available: \(reason)."
    case .unschedulable(0, _, _): return "no nodes available to schedule pods"
    case .unschedulable(let nodes, let reasons, _): return Self.message(nodes, reasons)
    case .failed(let problem): return problem
    }
  }

  static func message(_ nodes: Int, _ reasons: [String: Int]) -> String {
    let list = reasons.map { "\($0.value) \($0.key)" }.sorted().joined(separator: ", ")
    return "0/\(nodes) nodes are available: \(list)."
  }
}

extension ClusterSnapshot {
  /// Chooses a node: filters first, then scores; of equal scores the node with fewer pods, then
  /// the first by name. Pure.
  public func schedule(_ pod: SchedulingPod) -> Decision {
    let volumes = VolumeFilter(pod, self)
    if let reason = volumes?.problem, !names.isEmpty {
      return .blocked(nodes: names.count, reason: reason)
    }
    let pod = pod.served(by: self.devices)
    var devices = DeviceFilter(pod, self.devices)
    if let reason = devices?.problem, !names.isEmpty {
      return .blocked(nodes: names.count, reason: reason)
    }
    let affinity = AffinityFilter(pod, self)
    let spread = SpreadFilter(pod, self)
    var feasible: [SchedulingNode] = []
    var reasons: [String: Int] = [:]
    var yielding: [String] = []
    var count = 0
    let isKept = hasNominations
    for node in existing {
      count += 1
      var found: [Obstacle]
      if let named = pod.namedNodes, !named.contains(node.name) {
        found = [Obstacle("node(s) didn't satisfy plugin(s) [NodeAffinity]")]
      } else {
        found = NodeFilters.reasons(pod, isKept ? withNominated(node, for: pod) : node)
      }
      if found.isEmpty, let volumes { found = volumes.obstacles(node) }
      if found.isEmpty, let obstacle = spread?.obstacle(node) { found = [obstacle] }
      if found.isEmpty, let obstacle = affinity?.obstacle(node) { found = [obstacle] }
      if found.isEmpty, let obstacle = devices?.obstacle(node) { found = [obstacle] }
      if let failure = devices?.failure { return .failed(failure) }
      if found.isEmpty {
        feasible.append(node)
      } else {
        for obstacle in found { reasons[obstacle.reason, default: 0] += 1 }
        if found.allSatisfy(\.mayYield) { yielding.append(node.name) }
      }
    }
    guard var best = feasible.first else {
      return .unschedulable(nodes: count, reasons: reasons, yielding: yielding)
    }
    if feasible.count > 1 {
      let scores = NodeScores.total(pod, nodes: feasible, cluster: self, devices: devices)
      var bestScore = scores[0]
      for (node, score) in zip(feasible, scores).dropFirst()
      where score > bestScore || (score == bestScore && node.pods.count < best.pods.count) {
        (best, bestScore) = (node, score)
      }
    }
    if let steps = volumes?.steps(best) { return .awaitVolumes(node: best.name, steps: steps) }
    return .place(node: best.name, devices: devices?.steps(best) ?? [])
  }
}
