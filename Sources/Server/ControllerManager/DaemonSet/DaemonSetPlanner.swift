import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides on which nodes a DaemonSet makes pods, which it deletes, and what its status says. Pure.
struct DaemonSetPlanner {
  struct Plan: Equatable {
    /// Names of nodes that get a pod.
    var create: [String] = []
    var delete: [JSONValue] = []
    /// Those of `delete` that have ended though they should not.
    var failed: [JSONValue] = []

    var isEmpty: Bool { create.isEmpty && delete.isEmpty }

    /// The part for one sync, by upstream's BurstReplicas. Its pods' events start the next.
    var firstBurst: Plan {
      Plan(create: Array(create.prefix(250)), delete: Array(delete.prefix(250)), failed: failed)
    }
  }

  let daemonSet: JSONValue
  /// The label of the present template's pods.
  let hash: String
  let now: Timestamp
  private let nodes: [(name: String, verdict: DaemonPlacement.Verdict)]
  /// By node, the oldest first.
  private let pods: [String: [JSONValue]]
  /// Not bound, and meant for a node that is no more.
  private let stranded: [JSONValue]

  init(daemonSet: JSONValue, nodes: [JSONValue], pods: [JSONValue], hash: String, now: Timestamp) {
    self.daemonSet = daemonSet
    self.hash = hash
    self.now = now
    let placement = DaemonPlacement(daemonSet)
    self.nodes = nodes.map { ($0.meta.name, placement.verdict(on: $0)) }.sorted { $0.0 < $1.0 }
    var byNode: [String: [JSONValue]] = [:]
    for pod in pods.sorted(by: Self.isOlder) {
      // A finished pod that only a finalizer keeps does not occupy its node.
      guard let node = DaemonPlacement.node(of: pod),
        !(pod.meta.isBeingDeleted && CoreV1.Pod(pod).isTerminal)
      else { continue }
      byNode[node, default: []].append(pod)
    }
    self.pods = byNode
    let names = Set(self.nodes.map(\.name))
    stranded = byNode.filter { !names.contains($0.key) }.flatMap(\.value)
      .filter { CoreV1.Pod($0).spec.nodeName.isEmpty && !$0.meta.isBeingDeleted }
  }

  private static func isOlder(_ left: JSONValue, _ right: JSONValue) -> Bool {
    let isBound = (!CoreV1.Pod(left).spec.nodeName.isEmpty, !CoreV1.Pod(right).spec.nodeName.isEmpty)
    if isBound.0 != isBound.1 { return isBound.0 }
    return (left.meta.creationText, left.meta.name)
      < (right.meta.creationText, right.meta.name)
  }

  private var spec: AppsV1.DaemonSetSpec { AppsV1.DaemonSet(daemonSet).spec }
  private var minReadySeconds: Int64 { spec.minReadySeconds ?? 0 }
  private var isRolling: Bool { spec.updateStrategy.type != "OnDelete" }
  /// By the template's hash or by its generation: revisions that somebody has exchanged by hand
  /// replace no pod.
  private func isPresent(_ pod: JSONValue) -> Bool {
    let generation = daemonSet.meta.annotation(DaemonPlacement.generationAnnotation)
    return pod.meta.label(RevisionHistory.hashLabel) == hash
      || generation != nil && pod.meta.label(DaemonPlacement.generationLabel) == generation
  }
  private func isAvailable(_ pod: JSONValue) -> Bool {
    let pod = CoreV1.Pod(pod)
    return !pod.isTerminal && pod.isAvailable(minReadySeconds: minReadySeconds, now: now)
  }

  // MARK: One pod on each node

  func plan() -> Plan {
    if daemonSet.meta.isBeingDeleted { return Plan() }
    var plan = Plan(delete: stranded)
    let maxSurge = maxSurge
    for node in nodes { keepOne(on: node.name, node.verdict, maySurge: maxSurge > 0, &plan) }
    // What is missing comes first; what is outdated is replaced when all are there. Pods that fail
    // may do so for ever where a node refuses them: they count as unavailable, and no more.
    guard plan.create.isEmpty, plan.delete.count == plan.failed.count, isRolling else { return plan }
    let update = maxSurge > 0 ? surge(by: maxSurge) : replace()
    let failed = Set(plan.failed.map(\.meta.uid))
    plan.create = update.create
    plan.delete += update.delete.filter { !failed.contains($0.meta.uid) }
    return plan
  }

  private func keepOne(
    on node: String, _ verdict: DaemonPlacement.Verdict, maySurge: Bool, _ plan: inout Plan
  ) {
    let mine = pods[node] ?? []
    let staying = mine.filter { !$0.meta.isBeingDeleted }
    guard verdict != .leaves else {
      plan.delete += staying
      return
    }
    if mine.isEmpty {
      if verdict == .runs { plan.create.append(node) }
      return
    }
    let ended = staying.filter { CoreV1.Pod($0).isTerminal }
    plan.delete += ended
    plan.failed += ended
    var running = staying.filter { !CoreV1.Pod($0).isTerminal }
    // Of several pods, an available one is kept before an older one.
    if running.count > 1 {
      running = running.filter(isAvailable) + running.filter { !isAvailable($0) }
    }
    guard maySurge else {
      plan.delete += running.dropFirst()
      return
    }
    // Not beside one that failed: that waits, so that a node which refuses all is not flooded.
    if running.isEmpty, ended.isEmpty, verdict == .runs { plan.create.append(node) }
    guard running.count > 1 else { return }
    // One of the present template may stand beside an old one until it can take over.
    let new = running.first(where: isPresent)
    let old = running.first { !isPresent($0) }
    plan.delete += running.filter { $0 != new && $0 != old }
    if let new, let old, !CoreV1.Pod(old).isReady || isAvailable(new) { plan.delete.append(old) }
  }

  // MARK: Updates

  private var wantedCount: Int { nodes.count { $0.verdict == .runs } }

  private func scaled(_ value: IntOrString?) -> Int {
    max(0, value?.scaled(of: wantedCount, roundUp: true) ?? 0)
  }

  private var maxSurge: Int { isRolling ? scaled(spec.updateStrategy.rollingUpdate.maxSurge) : 0 }
  private var maxUnavailable: Int { max(1, scaled(spec.updateStrategy.rollingUpdate.maxUnavailable)) }

  /// The pods of a node by template; nil where there are several of one kind.
  private func pair(on node: String) -> (new: JSONValue?, old: JSONValue?)? {
    let staying = (pods[node] ?? []).filter { !$0.meta.isBeingDeleted }
    let new = staying.filter(isPresent)
    let old = staying.filter { !isPresent($0) }
    return new.count > 1 || old.count > 1 ? nil : (new.first, old.first)
  }

  /// Deletes unavailable old pods, and available ones within `maxUnavailable`. New pods are created
  /// when these are gone.
  private func replace() -> Plan {
    var unavailable = 0
    var broken: [JSONValue] = []
    var serving: [JSONValue] = []
    for (node, verdict) in nodes where verdict != .leaves {
      var isServed = false
      switch pair(on: node) {
      case (let new?, nil)?: isServed = isAvailable(new)
      case (nil, let old?)?:
        isServed = isAvailable(old)
        if isServed { serving.append(old) } else { broken.append(old) }
      default: break
      }
      if !isServed, verdict == .runs { unavailable += 1 }
    }
    return Plan(delete: broken + serving.prefix(max(0, maxUnavailable - unavailable)))
  }

  /// Creates new pods beside old ones, and deletes the old ones once the new ones are available.
  private func surge(by maxSurge: Int) -> Plan {
    var plan = Plan()
    var surging = 0
    var available = 0
    var candidates: [String] = []
    var misplaced: [JSONValue] = []
    for (node, verdict) in nodes where verdict != .leaves {
      guard let (new, old) = pair(on: node) else {
        surging += 1
        continue
      }
      if [new, old].contains(where: { $0.map(isAvailable) == true }) { available += 1 }
      guard let old else { continue }
      if let new {
        if isAvailable(new) { plan.delete.append(old) } else { surging += 1 }
      } else if verdict == .runs {
        if isAvailable(old) { candidates.append(node) } else { plan.create.append(node) }
      } else if isAvailable(old) {
        misplaced.append(old)
      } else {
        plan.delete.append(old)
      }
    }
    plan.create += candidates.prefix(max(0, maxSurge - surging))
    // A pod on a node that takes no new one stays until enough others are available.
    plan.delete += misplaced.prefix(max(0, available - wantedCount))
    return plan
  }

  // MARK: Status

  /// The new status, or nil where it says so already.
  func status() -> JSONValue? {
    var counts: [String: Int64] = [:]
    for (node, verdict) in nodes {
      guard let pod = pods[node]?.first else {
        if verdict == .runs { counts["desiredNumberScheduled", default: 0] += 1 }
        continue
      }
      guard verdict == .runs else {
        counts["numberMisscheduled", default: 0] += 1
        continue
      }
      counts["desiredNumberScheduled", default: 0] += 1
      counts["currentNumberScheduled", default: 0] += 1
      if CoreV1.Pod(pod).isReady { counts["numberReady", default: 0] += 1 }
      if isAvailable(pod) { counts["numberAvailable", default: 0] += 1 }
      if isPresent(pod) { counts["updatedNumberScheduled", default: 0] += 1 }
    }
    counts["numberUnavailable"] =
      (counts["desiredNumberScheduled"] ?? 0) - (counts["numberAvailable"] ?? 0)
    let old = daemonSet["status"] ?? [:]
    var status = old
    for key in [
      "currentNumberScheduled", "numberMisscheduled", "desiredNumberScheduled", "numberReady",
    ] {
      status[key] = .int(counts[key] ?? 0)
    }
    for key in ["updatedNumberScheduled", "numberAvailable", "numberUnavailable"] {
      // Zeros are left out.
      status[key] = counts[key].flatMap { $0 == 0 ? nil : .int($0) }
    }
    status["observedGeneration"] = .int(daemonSet.meta.generation)
    return status == old ? nil : status
  }

  /// When the next pod becomes available by mere waiting; nil: none does.
  func nextAvailability() -> Int64? {
    Deadline.millisecondsUntilAvailable(
      pods.values.joined(), minReadySeconds: minReadySeconds, now: now)
  }
}
