import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides which pods of a StatefulSet are made and deleted next, and what its status says. Pure.
///
/// Ordered sets take one step at a time, and none while a pod before it is not available.
struct StatefulSetPlanner {
  /// About so many pods are made in one go; those that come ask for the next ones.
  static let burst = 500

  enum Step: Equatable {
    case create(ordinal: Int)
    /// `isScaledAway`: no other takes its place.
    case delete(JSONValue, isScaledAway: Bool)
  }

  let statefulSet: JSONValue
  /// Names of revisions.
  let current: String
  let update: String
  let now: Timestamp
  /// By number.
  private let pods: [Int: JSONValue]
  /// Upstream replaces no stuck pod, and updates a parallel set while other pods are unavailable.
  var imitatesUpstream: Bool = false

  init(statefulSet: JSONValue, pods: [JSONValue], current: String, update: String, now: Timestamp) {
    self.statefulSet = statefulSet
    self.current = current
    self.update = update
    self.now = now
    let names = StatefulPod(statefulSet: statefulSet)
    self.pods = Dictionary(
      pods.compactMap { pod in names.ordinal(of: pod).map { ($0, pod) } },
      uniquingKeysWith: { first, _ in first })
  }

  private var wanted: Range<Int> { StatefulPod(statefulSet: statefulSet).wanted }
  private var replicas: Int { wanted.count }
  private var spec: AppsV1.StatefulSetSpec { AppsV1.StatefulSet(statefulSet).spec }
  private var isOrdered: Bool { spec.podManagementPolicy != "Parallel" }
  private var minReadySeconds: Int64 { spec.minReadySeconds ?? 0 }
  private var isRolling: Bool { spec.updateStrategy.type != "OnDelete" }
  /// The first number that an update reaches.
  private var partition: Int {
    wanted.lowerBound + Int(count: spec.updateStrategy.rollingUpdate.partition ?? 0)
  }

  private func serves(_ pod: JSONValue) -> Bool {
    CoreV1.Pod(pod).status.phase == "Running" && !pod.meta.isBeingDeleted
      && CoreV1.Pod(pod).isAvailable(minReadySeconds: minReadySeconds, now: now)
  }

  private func revision(_ pod: JSONValue) -> String {
    pod.meta.label(RevisionHistory.hashLabel) ?? ""
  }

  /// Which revision a pod is made of: below the partition of an update the old one.
  func revision(of ordinal: Int) -> String {
    guard isRolling, !spec.updateStrategy.rollingUpdate.isPresent else {
      return isRolling && ordinal < partition ? current : update
    }
    // Without `rollingUpdate`, the number of pods that are not updated yet acts as the partition.
    let remaining = pods.count {
      $0.key != ordinal && !$0.value.meta.isBeingDeleted && revision($0.value) == current
    }
    return ordinal < wanted.lowerBound + remaining ? current : update
  }

  /// Whether a pod is unready because of a template that its replacement would not have.
  ///
  /// A pod of the current revision that was ready and now only fails its readiness probe does not
  /// count: the update waits for it, as in Kubernetes.
  private func isStuck(_ object: JSONValue, _ ordinal: Int) -> Bool {
    let pod = CoreV1.Pod(object)
    guard !imitatesUpstream, isRolling, pod.isActive, !pod.isReady,
      ![update, revision(of: ordinal)].contains(revision(object))
    else { return false }
    if revision(object) != current || pod.status.phase != "Running" { return true }
    let containers = pod.status.initContainerStatuses + pod.status.containerStatuses
    if containers.contains(where: { $0.state.waiting.isPresent }) { return true }
    // A pod that has never been ready has had its condition since it started.
    guard let start = pod.status.startTime, let since = pod.condition("Ready")?.lastTransitionTime
    else { return false }
    return since <= start
  }

  func steps() -> [Step] {
    if statefulSet.meta.isBeingDeleted { return [] }
    var steps: [Step] = []
    for ordinal in wanted {
      guard let pod = pods[ordinal] else {
        steps.append(.create(ordinal: ordinal))
        if isOrdered || steps.count >= Self.burst { return steps }
        continue
      }
      if CoreV1.Pod(pod).isTerminal {
        if !pod.meta.isBeingDeleted { steps.append(.delete(pod, isScaledAway: false)) }
        if isOrdered { return steps }
      } else if isOrdered, !serves(pod) {
        return isStuck(pod, ordinal) ? [.delete(pod, isScaledAway: false)] : []
      }
    }
    let surplus = pods.filter { !wanted.contains($0.key) }.sorted { $0.key > $1.key }
    let firstIdle = pods.filter { !serves($0.value) }.keys.min()
    for (ordinal, pod) in surplus {
      if pod.meta.isBeingDeleted {
        if isOrdered { return steps }
        continue
      }
      let isHopeless = CoreV1.Pod(pod).isTerminal || isStuck(pod, ordinal)
      if isOrdered, !serves(pod), ordinal != firstIdle, !isHopeless { return steps }
      steps.append(.delete(pod, isScaledAway: true))
      if isOrdered { return steps }
    }
    return steps.isEmpty && isRolling ? outdated() : steps
  }

  /// The next old pod to replace, from the last to the partition, once those after it serve. One at a
  /// time: `maxUnavailable` is behind a feature gate that upstream's default leaves off.
  ///
  /// A pod that serves is deleted only while all others do. Only a parallel set gets here otherwise;
  /// it replaces its unavailable old pods first.
  private func outdated() -> [Step] {
    var serving: JSONValue?
    for ordinal in wanted.reversed() {
      guard let pod = pods[ordinal], !pod.meta.isBeingDeleted else { return [] }
      let isOutdated = ordinal >= partition && revision(pod) != update
      if isOutdated, imitatesUpstream { return [.delete(pod, isScaledAway: false)] }
      guard serves(pod) else {
        return isOutdated || isStuck(pod, ordinal) ? [.delete(pod, isScaledAway: false)] : []
      }
      if isOutdated, serving == nil { serving = pod }
    }
    return serving.map { [.delete($0, isScaledAway: false)] } ?? []
  }

  // MARK: Status

  /// The new status, or nil where it says so already.
  func status() -> JSONValue? {
    let existing = Array(pods.values)
    let running = existing.filter { CoreV1.Pod($0).status.phase == "Running" && CoreV1.Pod($0).isReady }
    let staying = existing.filter { !$0.meta.isBeingDeleted }
    let updated = staying.count { revision($0) == update }
    var present = staying.count { revision($0) == current }
    var name = current
    if isRolling, updated == replicas, running.count == replicas, existing.count == replicas {
      // The update is complete.
      (name, present) = (update, updated)
    }
    let old = statefulSet["status"] ?? [:]
    var status = old
    status["observedGeneration"] = .int(statefulSet.meta.generation)
    status["replicas"] = JSONValue(existing.count)
    status["availableReplicas"] = JSONValue(
      running.count { CoreV1.Pod($0).isAvailable(minReadySeconds: minReadySeconds, now: now) })
    for (key, count) in [
      ("readyReplicas", running.count), ("currentReplicas", present), ("updatedReplicas", updated),
    ] {
      // Zeros are left out.
      status[key] = count == 0 ? nil : JSONValue(count)
    }
    status["currentRevision"] = .string(name)
    status["updateRevision"] = .string(update)
    status["collisionCount"] = old["collisionCount"] ?? 0
    return status == old ? nil : status
  }

  /// When the next pod becomes available by mere waiting; nil: none does.
  func nextAvailability() -> Int64? {
    Deadline.millisecondsUntilAvailable(pods.values, minReadySeconds: minReadySeconds, now: now)
  }
}
