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
    var returned: DeviceSnapshot.Return?
    /// Room was kept for the pod that others have taken since.
    var losesNomination = false

    var message: String { more.isEmpty ? decision.message : "\(decision.message) \(more)" }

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

  static let name = "default-scheduler"

  private(set) var cluster = ClusterSnapshot()
  private(set) var queue = SchedulingQueue()
  /// Pods that were placed and whose binding has not been seen yet.
  private var assumed: Set<String> = []

  /// A pod came, changed, or (nil) is gone.
  mutating func podChanged(_ old: JSONValue?, _ new: JSONValue?, revision: UInt64, now: Int64) {
    guard let new, !CoreV1.Pod(new).isTerminal else {
      let uid = (new ?? old)?.meta.uid ?? ""
      queue.remove(uid)
      assumed.remove(uid)
      cluster.withdraw(uid)
      if cluster.remove(uid) { queue.clusterChanged() }
      return
    }
    let pod = SchedulingPod(new)
    if !pod.nodeName.isEmpty {
      queue.remove(pod.uid)
      assumed.remove(pod.uid)
      cluster.withdraw(pod.uid)
      cluster.add(pod)
      if let old, !CoreV1.Pod(old).spec.nodeName.isEmpty {
        // Fewer requests make room.
        if old["spec"] != new["spec"] { queue.clusterChanged() }
        if old.meta.labelObject != new.meta.labelObject { queue.clusterChanged(.neighbours) }
      } else {
        queue.clusterChanged(.neighbours)
      }
      return
    }
    guard !assumed.contains(pod.uid) else { return }
    guard !pod.isBeingDeleted,
      new.at("spec", "schedulerName")?.stringValue ?? Self.name == Self.name,
      new.at("spec", "schedulingGates")?.arrayValue?.isEmpty ?? true
    else {
      queue.remove(pod.uid)
      cluster.withdraw(pod.uid)
      return
    }
    // Only a change counts: a nomination may have been withdrawn here, and not in the object yet.
    let nominated = Self.nominatedNode(new)
    if nominated != old.flatMap(Self.nominatedNode) {
      if let nominated {
        cluster.nominate(pod, on: nominated)
      } else {
        cluster.withdraw(pod.uid)
        queue.clusterChanged()
      }
    }
    queue.add(pod, cause: revision, now: now)
  }

  private static func nominatedNode(_ pod: JSONValue) -> String? {
    pod.at("status", "nominatedNodeName")?.stringValue.flatMap { $0.isEmpty ? nil : $0 }
  }

  mutating func nodeChanged(_ name: String, _ node: JSONValue?) {
    guard let node else {
      cluster.removeNode(name)
      return
    }
    if cluster.setNode(node) { queue.clusterChanged() }
  }

  mutating func namespaceChanged(_ name: String, _ namespace: JSONValue?) {
    cluster.namespaceLabels[name] = namespace?.meta.labelObject
  }

  mutating func serviceChanged(_ key: ObjectKey, _ service: JSONValue?) {
    cluster.setService(key, service)
  }

  mutating func budgetChanged(_ key: ObjectKey, _ budget: JSONValue?) {
    cluster.budgets.set(key, budget)
  }

  // MARK: Volumes

  mutating func claimChanged(_ key: ObjectKey, _ claim: JSONValue?) {
    cluster.storage.setClaim(key, claim)
    queue.claimChanged(key)
  }

  mutating func volumeChanged(_ name: String, _ volume: JSONValue?) {
    guard cluster.storage.setVolume(name, volume) else { return }
    queue.clusterChanged()
    // The claim's event may have come first, and its pods have found no volume.
    if let claim = volume.flatMap({ VolumeFacts($0).claimKey }) { queue.claimChanged(claim) }
  }

  mutating func classChanged(_ name: String, _ storageClass: JSONValue?) {
    cluster.storage.classes[name] = storageClass
    queue.clusterChanged()
  }

  mutating func volumeLimitsChanged(_ node: String, _ object: JSONValue?) {
    cluster.storage.setLimits(of: node, object)
    queue.clusterChanged()
  }

  /// What was to be written for a pod's claims could not be.
  mutating func volumesFailed(_ attempt: Attempt, _ steps: [VolumeStep], now: Int64) {
    for step in steps { cluster.storage.forget(step) }
    cluster.withdraw(attempt.pod.uid)
    queue.failed(attempt.pod.uid, now: now, hasWritten: true)
    queue.clusterChanged()
  }

  // MARK: Devices

  mutating func deviceClaimChanged(_ key: ObjectKey, _ claim: JSONValue?) {
    cluster.devices.setClaim(key, claim)
    queue.clusterChanged(.devices)
  }

  mutating func deviceClassChanged(_ name: String, _ deviceClass: JSONValue?) {
    cluster.devices.setClass(name, deviceClass)
    queue.clusterChanged(.devices)
  }

  mutating func deviceSliceChanged(_ name: String, _ slice: JSONValue?) {
    cluster.devices.setSlice(name, slice)
    queue.clusterChanged(.devices)
  }

  // MARK: Decisions

  /// The next pod to decide on. Those whose claims are still to be made wait without a word.
  private mutating func pop(now: Int64) -> (pod: SchedulingPod, cause: UInt64)? {
    while let next = queue.pop() {
      if cluster.devices.hasClaims(of: next.pod) { return next }
      queue.postpone(next.pod.uid, now: now)
    }
    return nil
  }

  /// Decides on the next waiting pod, and counts it as placed where it fits.
  mutating func next(now: Int64) -> Attempt? {
    queue.advance(to: now)
    guard let (pod, cause) = pop(now: now) else { return nil }
    let decision = cluster.schedule(pod)
    var attempt = Attempt(pod: pod, cause: cause, decision: decision)
    switch decision {
    case .place(let node, let devices):
      for step in devices { cluster.devices.assume(step) }
      var placed = pod
      placed.nodeName = node
      queue.remove(pod.uid)
      assumed.insert(pod.uid)
      if let kept = cluster.nominatedNode(of: pod.uid), kept != node { queue.clusterChanged() }
      cluster.withdraw(pod.uid)
      cluster.add(placed)
    case .awaitVolumes(let node, let steps):
      queue.awaitsVolumes(pod.uid, now: now)
      // Its room is kept meanwhile.
      cluster.nominate(pod, on: node)
      for step in steps { cluster.storage.assume(step) }
    case .failed:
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
        pod.uid, now: now, hasWritten: attempt.preemption != nil || attempt.returned != nil)
    }
    return attempt
  }

  private mutating func makeRoom(
    for pod: SchedulingPod, _ reasons: some Collection<String>, on yielding: [String],
    _ attempt: inout Attempt
  ) {
    attempt.returned = cluster.devices.returnable(by: pod, reasons)
    switch attempt.returned {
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
    case .none(let reason):
      let claims =
        pod.deviceClaims.isEmpty && cluster.devices.classes(for: pod).isEmpty
        ? "no new claims to deallocate" : "still not schedulable"
      attempt.more = "\(claims), preemption: \(reason)"
      if cluster.nominatedNode(of: pod.uid) != nil, !cluster.awaitsVictims(pod) {
        // Else pods that fit nowhere would keep room from one another for ever.
        cluster.withdraw(pod.uid)
        queue.clusterChanged()
        attempt.losesNomination = true
      }
    }
  }

  /// The binding failed. `retries`: it is worth another try.
  mutating func bindingFailed(_ attempt: Attempt, retries: Bool, now: Int64) {
    guard assumed.remove(attempt.pod.uid) != nil else { return }
    cluster.remove(attempt.pod.uid)
    if case .place(_, let devices) = attempt.decision {
      for step in devices { cluster.devices.forget(step) }
    }
    if retries {
      queue.failedToBind(attempt.pod, cause: attempt.cause, now: now)
    }
    queue.clusterChanged()
  }
}
