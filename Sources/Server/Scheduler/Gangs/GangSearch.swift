/// A bounded backtracking search for a gang that the greedy passes could not place. Pure.
///
/// Classes of members are placed in stages, the class with the fewest nodes first. The members of
/// one class take nodes in a fixed order, so no permutation is tried twice. Pod affinity and
/// topology spread depend on the order of placement, so the classes that they connect share one
/// stage, in which every order is tried and repeated states are skipped.
struct GangSearch: Sendable {
  /// A change that the caller must apply to the snapshot before the next step.
  enum Move {
    case place(GangTrial.Placement)
    /// Removes the last placement.
    case undo
    case proceed
    case giveUp
  }

  private struct Stage {
    var classes: [Int]
    var isOrderDependent: Bool
    /// Upper bounds of the members that this stage, and all later ones, can still place.
    var unplaced: Int
    var later: Int = 0
  }

  /// The choice of one placement.
  private struct Frame {
    var stage: Int
    /// The next option: an index in the stage's classes, and one in that class's candidates.
    var offset: Int = 0
    var position: Int = 0
    /// The candidate that position 0 stands for.
    var rotation: Int = 0
    /// The first placement of the order-dependent stage.
    var isAnchor: Bool = false
    var chosen: (index: Int, slot: Int)?
  }

  /// Work is counted in filter runs on one node. This is the cost of a step without them.
  private static let stepWork: Int = 32
  /// The cost of a filter run that allocates devices, matches volumes or selects victims.
  private static let expensiveWork: Int = 8
  private static let baseBudget: Int = 250_000
  static let maximumBudget: Int = 4_000_000

  private(set) var work: Int = 0
  private let budget: Int
  private let needed: Int
  private let preempts: Bool
  private var classes: [MemberClass]
  private var surveyed: Int = 0
  private var orderDependent: Set<Int> = []
  private var stages: [Stage] = []
  private var frames: [Frame] = []
  /// The number of placed members, by class and in total.
  private var used: [Int]
  private var placedCount: Int = 0
  /// The sum of the placements' hashes, which identifies a state in any order.
  private var state: UInt64 = 0
  private var visited: Set<UInt64> = []
  /// In a first round only the anchor is revised, to nodes that no earlier descent used. That finds
  /// the topology domain that holds a gang without enumerating the placements in smaller ones.
  private var isProbing: Bool = false
  private var probedSlots: Set<Int> = []

  var hitLimit: Bool { work >= budget }

  init(members: [SchedulingPod], needed: Int, preempts: Bool, in cluster: ClusterSnapshot) {
    classes = MemberClass.classes(of: members.filter { cluster.devices.hasClaims(of: $0) })
    used = Array(repeating: 0, count: classes.count)
    (self.needed, self.preempts) = (needed, preempts)
    let descent = members.count * (cluster.nodes.count + Self.stepWork)
    budget = min(Self.baseBudget + 4 * descent, Self.maximumBudget)
  }

  /// Does one step, which visits each node at most twice. Changes only the snapshot's caches.
  mutating func step(in cluster: inout ClusterSnapshot) -> Move {
    guard !hitLimit else { return .giveUp }
    work += Self.stepWork
    if surveyed < classes.count {
      surveyNextClass(in: &cluster)
      return .proceed
    }
    guard var frame = frames.popLast() else {
      guard isProbing else { return .giveUp }
      isProbing = false
      enter(stage: 0)
      return .proceed
    }
    if let chosen = frame.chosen.take() {
      count(chosen.index, on: chosen.slot, in: frame.stage, by: -1)
      if isProbing { probedSlots.insert(chosen.slot) }
      if !isProbing || (frame.isAnchor && work < budget / 2) { frames.append(frame) }
      return .undo
    }
    return choose(frame, in: &cluster)
  }

  private mutating func surveyNextClass(in cluster: inout ClusterSnapshot) {
    let index = surveyed
    cluster.prepare(for: classes[index].pods[0])
    classes[index].survey(cluster, preempts: preempts)
    work += cluster.nodes.count * filterWork(for: classes[index].pods[0], preempts: preempts)
    if classes[index].dependsOnOthers {
      work += classes.count
      orderDependent.insert(index)
      orderDependent.formUnion(
        classes.indices.filter { classes[index].counts(classes[$0], in: cluster) })
    }
    surveyed += 1
    if surveyed == classes.count { planStages() }
  }

  private mutating func planStages() {
    var demand: [Int: Double] = [:]
    for members in classes {
      let share = Double(members.limit) / Double(max(1, members.candidates.count))
      for candidate in members.candidates { demand[candidate.slot, default: 0] += share }
    }
    for index in classes.indices { classes[index].rank(demand: demand) }
    let order = classes.indices.filter { classes[$0].limit > 0 }
      .sorted { (classes[$0].candidates.count, $0) < (classes[$1].candidates.count, $1) }
    let connected = order.filter(orderDependent.contains)
    for index in order where !orderDependent.contains(index) || index == connected.first {
      let indices = index == connected.first ? connected : [index]
      stages.append(
        Stage(
          classes: indices, isOrderDependent: index == connected.first,
          unplaced: indices.reduce(0) { $0 + classes[$1].limit }))
    }
    for index in stages.indices.dropLast().reversed() {
      stages[index].later = stages[index + 1].unplaced + stages[index + 1].later
    }
    isProbing = !connected.isEmpty
    enter(stage: 0)
  }

  private mutating func enter(stage: Int) {
    guard stage < stages.count else { return }
    frames.append(Frame(stage: stage, isAnchor: stages[stage].isOrderDependent))
  }

  /// Takes a frame's next option. After the last one, leaves the rest of its stage unplaced.
  private mutating func choose(_ frame: Frame, in cluster: inout ClusterSnapshot) -> Move {
    var frame = frame
    let stage = stages[frame.stage]
    var possible = stage.unplaced
    if !stage.isOrderDependent {
      possible = min(possible, classes[stage.classes[0]].remainingCapacity[frame.position])
    }
    guard placedCount + possible + stage.later >= needed else { return .proceed }
    let open = stage.classes[frame.offset...].firstIndex { used[$0] < classes[$0].limit }
    guard let open else {
      if placedCount + stage.later >= needed { enter(stage: frame.stage + 1) }
      return .proceed
    }
    let index = stage.classes[open]
    cluster.prepare(for: classes[index].pods[used[index]])
    guard let (placement, candidate) = nextPlacement(of: index, &frame, in: cluster) else {
      (frame.offset, frame.position) = (open + 1, 0)
      frames.append(frame)
      return .proceed
    }
    let slot = classes[index].candidates[candidate].slot
    (frame.offset, frame.chosen) = (open, (index, slot))
    count(index, on: slot, in: frame.stage, by: 1)
    var next = Frame(stage: frame.stage)
    if !stage.isOrderDependent {
      next.position = candidate
    } else if !isProbing {
      visited.insert(state)
    } else if !preempts {
      next.rotation = candidate
    }
    frames += [frame, next]
    return .place(placement)
  }

  /// Advances a frame past the next candidate that takes a member of a class, and returns both.
  private mutating func nextPlacement(
    of index: Int, _ frame: inout Frame, in cluster: ClusterSnapshot
  ) -> (GangTrial.Placement, candidate: Int)? {
    let (pod, candidates) = (classes[index].pods[used[index]], classes[index].candidates)
    var filters = PodFilters(pod, cluster)
    guard filters.blocker == nil else { return nil }
    var disruption = GangDisruption(preemptor: pod)
    let isOrderDependent = stages[frame.stage].isOrderDependent
    while frame.position < candidates.count {
      let position = (frame.rotation + frame.position) % candidates.count
      let candidate = candidates[position]
      frame.position += 1
      work += filterWork(for: pod, preempts: candidate.preempts)
      if isProbing, frame.isAnchor, probedSlots.contains(candidate.slot) { continue }
      if isOrderDependent, visited.contains(state &+ Self.hash(index, candidate.slot)) { continue }
      // The node may have changed since the survey.
      let node = cluster.nodes.slots[candidate.slot]
      let obstacles = cluster.obstacles(node, NodeEligibility(of: pod, for: node), &filters)
      guard node.exists, filters.devices?.failure == nil else { continue }
      if obstacles.isEmpty {
        let decision = cluster.decision(for: node, filters)
        return (GangTrial.Placement(pod: pod, node: node.name, decision: decision), position)
      }
      if candidate.preempts, obstacles.allSatisfy(\.mayYield),
        case .made(let victims, _) = cluster.room(for: pod, on: node, &filters, &disruption)
      {
        let decision = Decision.waiting("waiting for preempted pods to terminate")
        let placement = GangTrial.Placement(
          pod: pod, node: node.name, decision: decision, victims: victims)
        return (placement, position)
      }
    }
    return nil
  }

  private mutating func count(_ index: Int, on slot: Int, in stage: Int, by change: Int) {
    used[index] += change
    placedCount += change
    stages[stage].unplaced -= change
    state &+= Self.hash(index, slot) &* UInt64(truncatingIfNeeded: change)
  }

  private func filterWork(for pod: SchedulingPod, preempts: Bool) -> Int {
    preempts || !pod.deviceClaims.isEmpty || !pod.claims.isEmpty ? Self.expensiveWork : 1
  }

  /// The SplitMix64 finalizer of a class and a node; `Hasher` differs between processes.
  private static func hash(_ index: Int, _ slot: Int) -> UInt64 {
    var value = (UInt64(index) << 32 | UInt64(slot)) &+ 0x9E37_79B9_7F4A_7C15
    value = (value ^ (value >> 30)) &* 0xBF58_476D_1CE4_E5B9
    value = (value ^ (value >> 27)) &* 0x94D0_49BB_1331_11EB
    return value ^ (value >> 31)
  }
}
