import KubernetesClient
import KubernetesCore

/// The search for nodes for a gang, one pod per step. Pure.
///
/// Pods are placed tentatively in the snapshot, so that each sees the others. No other pod is
/// scheduled meanwhile, and the snapshot is restored before the trial ends. So a gang that does
/// not fit holds nothing, and two gangs cannot deadlock.
struct GangTrial: Sendable {
  struct Placement: Sendable {
    var pod: SchedulingPod
    var node: String
    var decision: Decision
    /// The pods that must leave the node first; nil if the pod fits without preemption.
    var victims: [SchedulingPod]?
  }

  enum Outcome: Sendable {
    case fits([Placement])
    /// The number of pods that fit before the search gave up, and the reason of one that did not.
    case doesNotFit(count: Int, reason: String)
  }

  /// One attempt.
  private struct Pass: Sendable {
    /// The greedy methods place each member on the node with the highest score.
    enum Method { case largestFirst, smallestFirst, backtracking }

    var method: Method
    var preempts: Bool
  }

  let group: ObjectKey
  /// The pending members, largest first.
  let members: [SchedulingPod]
  /// The number of members that must fit.
  let needed: Int
  /// The nominations that the members had, by UID. They are withdrawn during the trial.
  let nominations: [String: String]
  /// Pods that an earlier trial preempted are still terminating.
  let awaitsVictims: Bool

  /// The work of the finished searches, in the unit of `GangSearch.work`.
  private(set) var searchWork: Int = 0
  /// Whether a search ended before it had tried every placement.
  private(set) var hitSearchLimit: Bool = false

  private var search: GangSearch?
  /// The current pass, then the remaining ones.
  private var passes: [Pass] = []
  /// Indices of the members that this pass has yet to try, the next one last.
  private var untried: [Int] = []
  /// Members that did not fit, but may once other members are placed.
  private var deferred: [Int] = []
  private var placedBeforeDeferred: Int = 0
  private var placements: [Placement] = []
  private var reason: String?
  private var best: (count: Int, reason: String) = (-1, "")
  private var uids: Set<String>

  init(group: ObjectKey, members: [SchedulingPod], needed: Int, in cluster: inout ClusterSnapshot) {
    let sizes = members.map(Self.size)
    self.members = members.indices.sorted {
      sizes[$0] == sizes[$1]
        ? members[$0].key.name < members[$1].key.name
        : sizes[$1].lexicographicallyPrecedes(sizes[$0])
    }.map { members[$0] }
    (self.group, self.needed) = (group, needed)
    uids = Set(members.map(\.uid))
    awaitsVictims = members.contains { cluster.awaitsVictims($0) }
    var nominations: [String: String] = [:]
    for member in members { nominations[member.uid] = cluster.withdraw(member.uid) }
    self.nominations = nominations

    // Large pods first packs best; small pods first reaches a count when not all are needed.
    let methods: [Pass.Method] =
      members.count > needed && Set(sizes).count > 1
      ? [.largestFirst, .smallestFirst, .backtracking] : [.largestFirst, .backtracking]
    let mayPreempt =
      !awaitsVictims && members.contains { $0.mayPreempt && cluster.hasPods(below: $0.priority) }
    for preempts in mayPreempt ? [false, true] : [false] {
      passes += methods.map { Pass(method: $0, preempts: preempts) }
    }
    startPass(in: cluster)
  }

  private static func size(of pod: SchedulingPod) -> [Int64] {
    [
      pod.requests.extended.values.reduce(0, Resources.sum), pod.requests.milliCPU,
      pod.requests.memory,
    ]
  }

  /// Whether a change of this pod invalidates the trial: it is a member or a victim.
  func involves(_ uid: String) -> Bool { uids.contains(uid) }

  func uses(node: String) -> Bool { placements.contains { $0.node == node } }

  /// Tries one member. Returns the outcome, with the snapshot restored, or nil to be called again.
  mutating func advance(in cluster: inout ClusterSnapshot) -> Outcome? {
    let continues = search == nil ? advanceGreedily(in: &cluster) : advanceSearch(in: &cluster)
    if placements.count == needed {
      let found = placements
      rollBack(in: &cluster)
      return .fits(found)
    }
    guard !continues else { return nil }
    rollBack(in: &cluster)
    passes.removeFirst()
    guard !passes.isEmpty else { return .doesNotFit(count: best.count, reason: best.reason) }
    startPass(in: cluster)
    return nil
  }

  /// Returns whether the pass goes on.
  private mutating func advanceGreedily(in cluster: inout ClusterSnapshot) -> Bool {
    if untried.isEmpty, placements.count > placedBeforeDeferred {
      (untried, deferred, placedBeforeDeferred) = (deferred.reversed(), [], placements.count)
    }
    let possible = placements.count + untried.count + deferred.count
    if possible >= needed, let index = untried.popLast() {
      place(index, in: &cluster)
      return true
    }
    if placements.count > best.count { best = (placements.count, reason ?? "") }
    return false
  }

  /// Returns whether the pass goes on.
  private mutating func advanceSearch(in cluster: inout ClusterSnapshot) -> Bool {
    switch search?.step(in: &cluster) {
    case .place(let placement): apply(placement, in: &cluster)
    case .undo: undo(in: &cluster)
    case .proceed: break
    case .giveUp, nil:
      searchWork += search?.work ?? 0
      hitSearchLimit = hitSearchLimit || search?.hitLimit == true
      return false
    }
    return true
  }

  /// Removes the tentative placements from the snapshot.
  mutating func rollBack(in cluster: inout ClusterSnapshot) {
    while !placements.isEmpty { undo(in: &cluster) }
  }

  private mutating func apply(_ placement: Placement, in cluster: inout ClusterSnapshot) {
    for victim in placement.victims ?? [] {
      cluster.remove(victim.uid)
      uids.insert(victim.uid)
    }
    cluster.assume(placement.decision)
    cluster.add(placement.pod.placed(on: placement.node))
    placements.append(placement)
  }

  private mutating func undo(in cluster: inout ClusterSnapshot) {
    guard let placement = placements.popLast() else { return }
    cluster.remove(placement.pod.uid)
    cluster.forget(placement.decision)
    for victim in placement.victims ?? [] { cluster.add(victim) }
  }

  private mutating func startPass(in cluster: ClusterSnapshot) {
    let pass = passes[0]
    search =
      pass.method == .backtracking
      ? GangSearch(members: members, needed: needed, preempts: pass.preempts, in: cluster) : nil
    untried = pass.method == .largestFirst ? members.indices.reversed() : Array(members.indices)
    (deferred, placedBeforeDeferred, reason) = ([], 0, nil)
  }

  private mutating func place(_ index: Int, in cluster: inout ClusterSnapshot) {
    let pod = members[index]
    let decision =
      cluster.devices.hasClaims(of: pod)
      ? cluster.schedule(pod, preferring: nominations[pod.uid])
      : .waiting("its ResourceClaims do not exist yet")
    var placement = Placement(pod: pod, node: decision.node ?? "", decision: decision)
    if passes[0].preempts, case .unschedulable(_, _, let yielding) = decision,
      case .found(let preemption) = cluster.preemption(for: pod, on: yielding)
    {
      (placement.node, placement.victims) = (preemption.node, preemption.victims)
    }
    guard !placement.node.isEmpty else {
      reason = "pod \(pod.key.name): \(decision.message)"
      if SchedulingQueue.Change.neighbours.mayHelp(pod) { deferred.append(index) }
      return
    }
    apply(placement, in: &cluster)
  }
}
