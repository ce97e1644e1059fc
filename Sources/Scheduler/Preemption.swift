import JSONDocument

/// The pods of lower priority that give way to one which fits nowhere.
public struct Preemption: Sendable {
  public var node: String
  public var victims: [SchedulingPod]
}

/// What came of looking for pods that could give way.
enum PreemptionResult: Sendable {
  case found(Preemption)
  /// Why nobody gives way, as messages have it.
  case none(String)
}

extension ClusterSnapshot {
  /// Chooses the node where the least is lost: the fewest broken disruption budgets, then the lowest
  /// of the highest priorities, then the smallest sum of them, then the fewest pods. Pure.
  ///
  /// - Parameter yielding: the nodes where it may help.
  func preemption(for pod: SchedulingPod, on yielding: [String]) -> PreemptionResult {
    guard pod.mayPreempt else {
      return .none("not eligible due to preemptionPolicy=Never.")
    }
    guard !awaitsVictims(pod) else {
      return .none("not eligible due to a terminating pod on the nominated node.")
    }
    var reasons: [String: Int] = [:]
    let others = names.count - yielding.count
    if others > 0 { reasons["Preemption is not helpful for scheduling"] = others }
    guard hasPods(below: pod.priority) else {
      if !yielding.isEmpty { reasons[Self.noVictims] = yielding.count }
      return .none(Decision.message(names.count, reasons))
    }
    let pod = pod.served(by: self.devices)
    var filters = Filters(pod, self)
    var best: (loss: Loss, preemption: Preemption)?
    for node in yielding.compactMap({ nodes[$0] }) {
      switch room(for: pod, on: node, &filters) {
      case .none(let obstacles):
        for reason in obstacles { reasons[reason, default: 0] += 1 }
      case .made(let victims, let violations):
        let loss = Loss(victims, violations: violations)
        if best.map({ loss < $0.loss }) ?? true {
          best = (loss, Preemption(node: node.name, victims: victims))
        }
      }
    }
    return best.map { .found($0.preemption) } ?? .none(Decision.message(names.count, reasons))
  }

  private static let noVictims = "No preemption victims found for incoming pod"

  /// On the node whose room is kept for the pod, some that give way to it are still leaving.
  func awaitsVictims(_ pod: SchedulingPod) -> Bool {
    guard let node = nominatedNode(of: pod.uid).flatMap({ nodes[$0] }) else { return false }
    return node.pods.values.contains { $0.isBeingDeleted && $0.priority < pod.priority }
  }

  private struct Loss: Comparable {
    /// Pods that go though their budgets do not allow it.
    var violations: Int
    var highest: Int64
    var sum: Int64
    var count: Int

    init(_ victims: [SchedulingPod], violations: Int) {
      self.violations = violations
      highest = victims.map(\.priority).max() ?? .min
      // Moved so that no priority is negative, and more pods are never a smaller sum.
      sum = victims.reduce(0) { $0 + $1.priority + Int64(Int32.max) + 1 }
      count = victims.count
    }

    static func < (left: Self, right: Self) -> Bool {
      (left.violations, left.highest, left.sum, left.count)
        < (right.violations, right.highest, right.sum, right.count)
    }
  }

  /// What hangs on more than the node and the pod itself, computed once for all nodes.
  private struct Filters {
    let volumes: VolumeFilter?
    let spread: SpreadFilter?
    let affinity: AffinityFilter?
    var devices: DeviceFilter?

    init(_ pod: SchedulingPod, _ cluster: ClusterSnapshot) {
      volumes = VolumeFilter(pod, cluster)
      spread = SpreadFilter(pod, cluster)
      affinity = AffinityFilter(pod, cluster)
      devices = DeviceFilter(pod, cluster.devices)
    }

    /// - Parameter gone: pods that `node` has no more.
    func obstacles(
      _ pod: SchedulingPod, _ node: SchedulingNode, without gone: [SchedulingPod]
    ) -> [Obstacle] {
      let own = NodeFilters.reasons(pod, node)
      guard own.isEmpty else { return own }
      if let found = volumes?.obstacles(node, without: gone), !found.isEmpty { return found }
      let obstacle =
        spread?.obstacle(node, without: gone) ?? affinity?.obstacle(node, without: gone)
      return obstacle.map { [$0] } ?? []
    }
  }

  private enum Room {
    case made([SchedulingPod], violations: Int)
    /// What is in the way also without those that could go.
    case none([String])
  }

  /// As few as make room, the least important first, and those that a disruption budget protects last.
  private func room(
    for pod: SchedulingPod, on node: SchedulingNode, _ filters: inout Filters
  ) -> Room {
    let lower = node.pods.values.filter { $0.priority < pod.priority }
    guard !lower.isEmpty else { return .none([Self.noVictims]) }
    var rest = withNominated(node, for: pod)
    for other in lower { rest.remove(other.uid) }
    var lasting = filters.obstacles(pod, rest, without: lower)
    // Who goes leaves its devices only later.
    if lasting.isEmpty, let obstacle = filters.devices?.obstacle(node) { lasting = [obstacle] }
    guard lasting.isEmpty else { return .none(lasting.map(\.reason)) }
    var victims: [SchedulingPod] = []
    let ranked = lower.sorted { $0.isMoreImportant(than: $1) }
    let protected = budgets.violations(by: ranked)
    let isProtected = { (other: SchedulingPod) in protected.contains(other.uid) }
    // Who comes first stays, if there is room.
    for other in ranked.filter(isProtected) + ranked.filter({ !isProtected($0) }) {
      rest.add(other)
      let leaving = lower.filter { rest.pods[$0.uid] == nil }
      guard !filters.obstacles(pod, rest, without: leaving).isEmpty else { continue }
      rest.remove(other.uid)
      victims.append(other)
    }
    return victims.isEmpty
      ? .none([Self.noVictims]) : .made(victims, violations: victims.count(where: isProtected))
  }
}

extension SchedulingPod {
  var mayPreempt: Bool { object.at("spec", "preemptionPolicy") != "Never" }

  /// Higher priority first, then who has run for longer.
  fileprivate func isMoreImportant(than other: SchedulingPod) -> Bool {
    if priority != other.priority { return priority > other.priority }
    func start(_ pod: SchedulingPod) -> String {
      pod.object.at("status", "startTime")?.stringValue ?? "~"
    }
    return (start(self), uid) < (start(other), other.uid)
  }
}
