import JSONDocument

/// The pods of lower priority that give way to one which fits nowhere.
public struct Preemption: Sendable {
  public var node: String
  /// Includes the members on other nodes of a gang that is preempted whole.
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
  /// of the highest priorities, then the smallest sum of them, then the fewest pods, then the
  /// latest start. Compares at most `sampleSize` nodes once one of them breaks no budget. Pure.
  ///
  /// - Parameter yielding: the nodes where it may help.
  func preemption(for pod: SchedulingPod, on yielding: [String]) -> PreemptionResult {
    guard pod.mayPreempt else {
      return .none("not eligible due to preemptionPolicy=Never.")
    }
    guard !awaitsVictims(pod, on: yielding) else {
      return .none("not eligible due to a terminating pod on the nominated node.")
    }
    var reasons: [String: Int] = [:]
    let others = nodes.count - yielding.count
    if others > 0 { reasons["Preemption is not helpful for scheduling"] = others }
    guard hasPods(below: pod.priority) else {
      if !yielding.isEmpty { reasons[Self.noVictims] = yielding.count }
      return .none(Decision.message(nodes.count, reasons))
    }
    var filters = PodFilters(pod, self)
    var disruption = GangDisruption(preemptor: pod)
    var candidates = 0
    var best: (loss: Loss, preemption: Preemption)?
    for node in yielding.lazy.compactMap({ nodes[$0] }) {
      if candidates >= Self.sampleSize, best?.loss.violations == 0 { break }
      switch room(for: pod, on: node, &filters, &disruption) {
      case .none(let obstacles):
        for reason in obstacles { reasons[reason, default: 0] += 1 }
      case .made(let victims, let violations):
        candidates += 1
        let loss = Loss(victims, violations: violations)
        if best.map({ loss < $0.loss }) ?? true {
          best = (loss, Preemption(node: node.name, victims: victims))
        }
      }
    }
    return best.map { .found($0.preemption) } ?? .none(Decision.message(nodes.count, reasons))
  }

  private static let noVictims = "No preemption victims found for incoming pod"

  /// On the node whose room is kept for the pod, some that give way to it are still leaving.
  ///
  /// - Parameter yielding: The nodes where their departure can help; nil for all eligible nodes.
  func awaitsVictims(_ pod: SchedulingPod, on yielding: [String]? = nil) -> Bool {
    guard let node = nominatedNode(of: pod.uid).flatMap({ nodes[$0] }),
      yielding?.contains(node.name) ?? NodeEligibility(of: pod, for: node).isEligible
    else { return false }
    return node.pods.values.contains { $0.isBeingDeleted && $0.priority < pod.priority }
  }

  struct Loss: Comparable {
    /// Pods that go though their budgets do not allow it.
    var violations: Int
    var highest: Int64
    var sum: Int64
    var count: Int
    /// When the first of the victims with the highest priority started.
    var start: String

    init(_ victims: [SchedulingPod], violations: Int) {
      self.violations = violations
      highest = victims.map(\.priority).max() ?? .min
      // Moved so that no priority is negative, and more pods are never a smaller sum.
      sum = victims.reduce(0) { $0 + $1.priority + Int64(Int32.max) + 1 }
      count = victims.count
      start = victims.min { $0.isMoreImportant(than: $1) }?.startTime ?? ""
    }

    static func < (left: Self, right: Self) -> Bool {
      (left.violations, left.highest, left.sum, left.count, right.start)
        < (right.violations, right.highest, right.sum, right.count, left.start)
    }
  }

  enum Room {
    case made([SchedulingPod], violations: Int)
    /// What is in the way also without those that could go.
    case none([String])
  }

  /// As few as make room, the least important first, and those that a disruption budget protects last.
  func room(
    for pod: SchedulingPod, on node: SchedulingNode, _ filters: inout PodFilters,
    _ disruption: inout GangDisruption
  ) -> Room {
    // A pod never preempts a member of its own group.
    var lower = node.pods.values.filter {
      $0.priority < pod.priority && (pod.group == nil || $0.group != pod.group)
    }
    // Among equal priorities a gang's member is spared first, because others may go with it.
    lower.sort { left, right in
      guard left.priority == right.priority, isInGang(left) != isInGang(right) else {
        return left.isMoreImportant(than: right)
      }
      return isInGang(left)
    }
    lower = disruption.candidates(among: lower, in: self)
    guard !lower.isEmpty else { return .none([Self.noVictims]) }
    let nominees = nominees(on: node.name, against: pod)
    var rest = node
    for nominee in nominees { rest.add(nominee) }
    for other in lower { rest.remove(other.uid) }
    var lasting = filters.conflicts(on: rest, without: lower, with: nominees)
    // Who goes leaves its devices only later.
    if lasting.isEmpty { lasting = filters.deviceObstacles(node) }
    guard lasting.isEmpty else { return .none(lasting.map(\.reason)) }
    let protected = budgets.violations(by: lower)
    let isProtected = { (other: SchedulingPod) in protected.contains(other.uid) }
    // Who comes first stays, if there is room.
    func reprieve(_ pods: [SchedulingPod]) -> [SchedulingPod] {
      var victims: [SchedulingPod] = []
      for other in pods {
        rest.add(other)
        let leaving = lower.filter { rest.pods[$0.uid] == nil }
        if filters.conflicts(on: rest, without: leaving, with: nominees).isEmpty { continue }
        rest.remove(other.uid)
        victims.append(other)
      }
      return victims
    }
    var victims = reprieve(lower.filter(isProtected) + lower.filter { !isProtected($0) })
    guard !victims.isEmpty else { return .none([Self.noVictims]) }
    var members = disruption.membersOfGangs(brokenBy: victims)
    guard !members.isEmpty else {
      return .made(victims, violations: victims.count(where: isProtected))
    }
    // The other members on this node free resources too, which may spare some victims.
    let groups = Set(members.map(\.group))
    for member in members { rest.remove(member.uid) }
    victims = reprieve(victims.filter { $0.isBeingDeleted || !groups.contains($0.group) })
    // This node's members go last, so that a retry after a failed deletion finds the gang again.
    members =
      members.filter { $0.nodeName != node.name } + members.filter { $0.nodeName == node.name }
    victims = members + victims
    return .made(victims, violations: budgets.violations(by: victims).count)
  }

  private func isInGang(_ pod: SchedulingPod) -> Bool {
    pod.group.flatMap { gangs.minimums[$0] } != nil
  }
}

extension SchedulingPod {
  var mayPreempt: Bool { object.at("spec", "preemptionPolicy") != "Never" }

  /// Higher priority first, then who has run for longer.
  fileprivate func isMoreImportant(than other: SchedulingPod) -> Bool {
    if priority != other.priority { return priority > other.priority }
    return (startTime, uid) < (other.startTime, other.uid)
  }

  /// Sorts last for a pod that has not started.
  fileprivate var startTime: String { object.at("status", "startTime")?.stringValue ?? "~" }
}
