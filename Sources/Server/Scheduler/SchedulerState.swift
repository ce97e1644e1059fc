import JSONDocument
import KubernetesClient
import KubernetesCore

/// Everything the scheduler knows, and the step from one waiting pod to a decision. Pure.
struct SchedulerState: Sendable {
  struct Attempt: Sendable {
    var pod: SchedulingPod
    var cause: UInt64
    var decision: Decision
    var preemption: Preemption?
    /// What was tried beyond finding a node, as messages have it.
    var more = ""
    /// Devices that the pod holds where it can't go, and gives back.
    var returned: [DeviceSnapshot.Return] = []
    /// Room was kept for the pod that others have taken since.
    var losesNomination = false

    var message: String { more.isEmpty ? decision.message : "\(decision.message) \(more)" }

    /// Whether there is anything to write for a pod that found no node.
    var hasNews: Bool {
      !returned.isEmpty || status(of: pod.object, now: Timestamp(milliseconds: 0)) != [:]
    }

    /// What is new in the status of a pod that found no node.
    func status(of pod: JSONValue, now: Timestamp) -> JSONValue {
      var status: JSONValue = [:]
      let old = Conditions.find("PodScheduled", in: pod["status"])
      if old?["status"] != "False" || old?["message"]?.stringValue != message {
        var reason = "Unschedulable"
        if case .failed = decision { reason = "SchedulerError" }
        status["conditions"] = [
          Conditions.ofPod(
            pod, "PodScheduled", "False", reason: reason, message: message, now: now.rfc3339())
        ]
      }
      if let node = preemption?.node {
        if pod.at("status", "nominatedNodeName")?.stringValue != node {
          status["nominatedNodeName"] = .string(node)
        }
      } else if losesNomination {
        status["nominatedNodeName"] = .null
      }
      return status
    }
  }

  /// The result of one bounded unit of work.
  enum Step: Sendable {
    /// Decisions that are carried out independently.
    case pods([Attempt])
    case gang(GangBinding)
    /// Nothing to carry out yet; there may be more work.
    case busy
  }

  static let name = "default-scheduler"

  var cluster = ClusterSnapshot()
  var queue = SchedulingQueue()
  var samples: PodSamples = PodSamples()
  /// Pods that were placed and whose binding has not been seen yet, in their newest version.
  var assumed: [String: SchedulingPod] = [:]
  var groups: [ObjectKey: PodGroupState] = [:]
  /// The existing PodGroups whose status may be stale, with the revision that changed them.
  var changedGroups: [ObjectKey: UInt64] = [:]
  /// While there is a trial, no other pod is scheduled.
  var trial: GangTrial?

  /// Whether a decision or a report is due without a further change of the cluster.
  func hasWork(now: Int64) -> Bool {
    trial != nil || !changedGroups.isEmpty || queue.hasWork(now: now)
  }

  /// Decides on one pod, and counts it as placed where it fits. Returns nil if no pod is active.
  mutating func step(now: Int64) -> Step? {
    guard trial == nil else { return advanceTrial(now: now) }
    queue.advance(to: now)
    guard let (pod, cause) = queue.pop() else { return nil }
    if let key = pod.group, needsGang(pod) { return beginGang(with: pod, of: key, now: now) }
    guard cluster.devices.hasClaims(of: pod) else {
      // A pod whose claims are still to be made waits without a report.
      queue.postpone(pod.uid, now: now)
      return .busy
    }
    let attempt = decide(on: pod, cause: cause, now: now)
    if let key = pod.group, attempt.decision.node == nil {
      update(key, revision: cause) {
        $0.failure = .unschedulable("pod \(pod.key.name): \(attempt.decision.message)")
      }
    }
    return .pods([attempt])
  }

  /// Counts a pod as placed until its binding is observed or fails.
  mutating func assume(_ pod: SchedulingPod, on node: String, _ decision: Decision) {
    queue.remove(pod.uid)
    assumed[pod.uid] = pod
    if let kept = cluster.withdraw(pod.uid), kept != node { queue.clusterChanged() }
    cluster.assume(decision)
    cluster.add(pod.placed(on: node))
    setMembership(of: pod, .binding)
  }

  private mutating func decide(on pod: SchedulingPod, cause: UInt64, now: Int64) -> Attempt {
    let decision = cluster.schedule(pod)
    var attempt = Attempt(pod: pod, cause: cause, decision: decision)
    if let node = decision.node { attempt.cause = queue.cause(ofBinding: [(pod.uid, node)]) }
    switch decision {
    case .place(let node, _): assume(pod, on: node, decision)
    case .awaitVolumes(let node, _):
      queue.park(pod.uid, now: now)
      // Its room is kept meanwhile.
      cluster.nominate(pod, on: node)
      cluster.assume(decision)
    case .failed, .waiting:
      cluster.withdraw(pod.uid)
      queue.failed(pod.uid, now: now)
    case .blocked:
      cluster.withdraw(pod.uid)
      queue.failed(pod.uid, now: now)
      // Upstream looks no further where it is about volumes, and says just this.
      attempt.more = "not found"
      if VolumeFilter(pod, cluster)?.problem == nil,
        case .none(let reason) = cluster.preemption(
          for: pod, on: [])
      {
        attempt.more = "no new claims to deallocate, preemption: \(reason)"
      }
    case .unschedulable(_, let reasons, let yielding):
      makeRoom(for: pod, reasons.keys, on: yielding, &attempt)
      queue.failed(
        pod.uid, now: now, hasWritten: attempt.preemption != nil || !attempt.returned.isEmpty)
    }
    return attempt
  }

  private mutating func makeRoom(
    for pod: SchedulingPod, _ reasons: some Collection<String>, on yielding: [String],
    _ attempt: inout Attempt
  ) {
    attempt.returned = cluster.devices.returnable(by: pod, reasons).map { [$0] } ?? []
    switch attempt.returned.first {
    case .devices:
      attempt.more = "deallocation of ResourceClaim completed"
      return
    case .claim:
      attempt.more = "deletion of ResourceClaim completed"
      return
    case nil: break
    }
    switch cluster.preemption(for: pod, on: yielding) {
    case .found(let preemption):
      attempt.preemption = preemption
      cluster.nominate(pod, on: preemption.node)
      cluster.gangs.recordVictims(preemption.victims, of: pod)
    case .none(let reason):
      let claims =
        pod.deviceClaims.isEmpty && cluster.devices.classes(for: pod).isEmpty
        ? "no new claims to deallocate" : "still not schedulable"
      attempt.more = "\(claims), preemption: \(reason)"
      if cluster.nominatedNode(of: pod.uid) != nil, !cluster.awaitsVictims(pod, on: yielding) {
        // Else pods that fit nowhere would keep room from one another for ever.
        cluster.withdraw(pod.uid)
        queue.clusterChanged()
        attempt.losesNomination = true
      }
    }
  }

  /// The binding failed. `retries`: it is worth another try. Returns whether the pod was still assumed.
  @discardableResult
  mutating func bindingFailed(_ attempt: Attempt, retries: Bool, now: Int64) -> Bool {
    // A trial may have chosen the pod as a victim.
    if trial?.involves(attempt.pod.uid) == true { abortTrial() }
    cluster.forget(attempt.decision)
    guard let pod = assumed.removeValue(forKey: attempt.pod.uid) else { return false }
    cluster.remove(pod.uid)
    if retries { queue.failedToBind(pod, cause: attempt.cause, now: now) }
    setMembership(of: pod, retries ? .pending : nil)
    queue.clusterChanged()
    return true
  }

  /// What was to be written for a pod's claims could not be.
  mutating func volumesFailed(_ attempt: Attempt, now: Int64) {
    cluster.forget(attempt.decision)
    cluster.withdraw(attempt.pod.uid)
    queue.failed(attempt.pod.uid, now: now, hasWritten: true)
    queue.clusterChanged()
  }
}
