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
      guard let node = DaemonPlacement.node(of: pod) else { continue }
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

  private var minReadySeconds: Int64 { daemonSet.at("spec", "minReadySeconds")?.intValue ?? 0 }
  /// By the template's hash or by its generation: revisions that somebody has exchanged by hand
  /// replace no pod.
  private func isPresent(_ pod: JSONValue) -> Bool {
    let generation = daemonSet.meta.annotation(DaemonPlacement.generationAnnotation)
    return pod.meta.label(RevisionHistory.hashLabel) == hash
      || generation != nil && pod.meta.label(DaemonPlacement.generationLabel) == generation
  }
  private func isAvailable(_ pod: JSONValue) -> Bool {
    CoreV1.Pod(pod).isAvailable(minReadySeconds: minReadySeconds, now: now)
  }

  // MARK: One pod on each node

  func plan() -> Plan {
    if daemonSet.meta.isBeingDeleted { return Plan() }
    var plan = Plan(delete: stranded)
    for node in nodes { keepOne(on: node.name, node.verdict, &plan) }
    // What is missing comes first; what is outdated is replaced when all are there. Pods that fail
    // may do so for ever where a node refuses them: they count as unavailable, and no more.
    guard plan.create.isEmpty, plan.delete.count == plan.failed.count,
      daemonSet.at("spec", "updateStrategy", "type") != "OnDelete"
    else { return plan }
    let update = maxSurge > 0 ? surge() : replace()
    let failed = Set(plan.failed.map(\.meta.uid))
    plan.create = update.create
    plan.delete += update.delete.filter { !failed.contains($0.meta.uid) }
    return plan
  }

  private func keepOne(on node: String, _ verdict: DaemonPlacement.Verdict, _ plan: inout Plan) {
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
    let running = staying.filter { !CoreV1.Pod($0).isTerminal }
    guard maxSurge > 0 else {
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

  private func budget(_ key: String, default value: IntOrString) -> Int {
    let given = IntOrString(daemonSet.at("spec", "updateStrategy", "rollingUpdate", key)) ?? value
    return max(0, given.scaled(of: wantedCount, roundUp: true) ?? 0)
  }

  private var maxSurge: Int {
    daemonSet.at("spec", "updateStrategy", "type") == "OnDelete"
      ? 0 : budget("maxSurge", default: .int(0))
  }

  /// The pods of a node by template; nil where there are several of one kind.
  private func pair(on node: String) -> (new: JSONValue?, old: JSONValue?)? {
    let staying = (pods[node] ?? []).filter { !$0.meta.isBeingDeleted }
    let new = staying.filter(isPresent)
    let old = staying.filter { !isPresent($0) }
    return new.count > 1 || old.count > 1 ? nil : (new.first, old.first)
  }

  /// Deletes old pods as far as enough others serve; new ones come when they are gone.
  private func replace() -> Plan {
    var unavailable = 0
    var broken: [JSONValue] = []
    var serving: [JSONValue] = []
    for node in pods.keys.sorted() {
      switch pair(on: node) {
      case (let new?, nil)?: if !isAvailable(new) { unavailable += 1 }
      case (nil, let old?)?:
        if isAvailable(old) { serving.append(old) } else { broken.append(old) }
      default: unavailable += 1
      }
    }
    let room = max(0, max(1, budget("maxUnavailable", default: .int(1))) - unavailable)
    return Plan(delete: broken + serving.prefix(room))
  }

  /// Makes new pods beside old ones, and deletes these once the new ones serve.
  private func surge() -> Plan {
    var plan = Plan()
    var surging = 0
    var candidates: [String] = []
    for node in pods.keys.sorted() {
      switch pair(on: node) {
      case (nil, let old?)?:
        if isAvailable(old) { candidates.append(node) } else { plan.create.append(node) }
      case (let new?, let old?)?:
        if isAvailable(new) { plan.delete.append(old) } else { surging += 1 }
      case (_, nil)?: break
      case nil: surging += 1
      }
    }
    plan.create += candidates.prefix(max(0, maxSurge - surging))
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
    guard minReadySeconds > 0 else { return nil }
    return pods.values.joined().compactMap { pod -> Int64? in
      guard let since = CoreV1.Pod(pod).readySince else { return nil }
      let rest = since.adding(seconds: minReadySeconds).milliseconds(since: now)
      return rest > 0 ? rest : nil
    }.min()
  }
}
