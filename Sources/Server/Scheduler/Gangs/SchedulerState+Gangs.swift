import JSONDocument
import KubernetesClient
import KubernetesCore

/// Pods that are bound in one transaction.
struct GangBinding: Sendable {
  var group: ObjectKey
  var cause: UInt64
  /// Each has the decision `.place`.
  var attempts: [SchedulerState.Attempt]
  /// If set, the transaction is only checked, and `attempts` is empty.
  var sizeCheck: GangSizeCheck?
}

/// The transitions of PodGroups and their members.
extension SchedulerState {
  /// A controller creates a gang's pods one by one, so an incomplete gang is reported only after this.
  static let incompleteGraceMilliseconds: Int64 = 1_000

  mutating func podGroupChanged(_ key: ObjectKey, _ object: JSONValue?, revision: UInt64) {
    let isReplaced = groups[key]?.object?.metadata.uid != object?.meta.uid
    if isReplaced, trial?.group == key { abortTrial() }
    update(key, revision: revision) { $0.setObject(object, revision: revision) }
    guard isReplaced else { return }
    // The reason that the members have reported is out of date.
    for uid in groups[key]?.pending ?? [] { queue.wake(uid, cause: revision) }
    groups[key]?.parked = []
  }

  mutating func setMembership(
    of pod: SchedulingPod, _ membership: PodGroupState.Membership?, revision: UInt64 = 0
  ) {
    guard let key = pod.group else { return }
    update(key, revision: revision) { $0.set(pod.object, membership, revision: revision) }
  }

  /// Changes a group, and wakes the members for which that ends a wait.
  mutating func update(_ key: ObjectKey, revision: UInt64, _ change: (inout PodGroupState) -> Void)
  {
    // Taken out, so that its sets are changed in place.
    var group = groups.removeValue(forKey: key) ?? PodGroupState()
    let (wasComplete, wasGang) = (group.isComplete, group.missingCount > 1)
    change(&group)
    if wasComplete, !group.isComplete {
      // They must give up their nominations and report the new reason.
      for uid in group.pending { queue.wake(uid) }
      group.parked = []
    } else if group.isComplete, !group.awaitsResponse || group.missingCount <= 1 {
      let isReleased = wasGang && group.missingCount <= 1
      for uid in isReleased ? group.pending : group.parked { queue.wake(uid, cause: revision) }
      group.parked = []
    }
    cluster.gangs.setMinimum(group.object == nil ? 0 : group.minRunningCount, of: key)
    groups[key] = group.isUnused ? nil : group
    changedGroups[key] = group.object == nil ? nil : max(revision, changedGroups[key] ?? 0)
  }

  /// Whether the pod cannot be scheduled on its own.
  func needsGang(_ pod: SchedulingPod) -> Bool {
    pod.group.flatMap { groups[$0]?.missingCount } ?? 0 > 1
  }

  /// Starts a trial for the group of a popped pod, or makes the pod wait.
  mutating func beginGang(with pod: SchedulingPod, of key: ObjectKey, now: Int64) -> Step {
    guard groups[key]?.isComplete == true else { return awaitMembers(pod, of: key, now: now) }
    guard let group = groups[key], !group.awaitsResponse else {
      groups[key]?.parked.insert(pod.uid)
      queue.park(pod.uid, now: now)
      return .busy
    }
    guard now >= group.retryAt else {
      queue.delay(pod.uid, until: group.retryAt)
      return .busy
    }
    let members = group.pending.compactMap { queue[$0] }
    trial = GangTrial(group: key, members: members, needed: group.missingCount, in: &cluster)
    return .busy
  }

  private mutating func awaitMembers(_ pod: SchedulingPod, of key: ObjectKey, now: Int64) -> Step {
    guard groups[key]?.parked.insert(pod.uid).inserted == false else {
      queue.delay(pod.uid, until: now &+ Self.incompleteGraceMilliseconds)
      return .busy
    }
    queue.park(pod.uid, now: now)
    let message =
      groups[key]?.object.map {
        "pod group \"\(key.name)\" needs \($0.minCount) pods before any is scheduled"
      } ?? "pod group \"\(key.name)\" not found; create it in the pod's namespace"
    var attempt = Attempt(pod: pod, cause: queue.cause(of: pod.uid), decision: .waiting(message))
    attempt.returned = cluster.devices.allocations(heldOnlyBy: [pod])
    if cluster.withdraw(pod.uid) != nil {
      attempt.losesNomination = true
      queue.clusterChanged()
    }
    update(key, revision: attempt.cause) { $0.failure = .incomplete }
    return .pods([attempt])
  }

  /// Ends the trial without a result, and queues its gang again.
  mutating func abortTrial() {
    guard var trial = self.trial.take() else { return }
    trial.rollBack(in: &cluster)
    restoreNominations(of: trial)
    for member in trial.members { queue.wake(member.uid) }
  }

  mutating func restoreNominations(of trial: GangTrial) {
    for member in trial.members {
      if let node = trial.nominations[member.uid] { cluster.nominate(member, on: node) }
    }
  }

  mutating func advanceTrial(now: Int64) -> Step {
    guard let outcome = trial?.advance(in: &cluster), let trial = self.trial.take() else {
      return .busy
    }
    switch outcome {
    case .doesNotFit(let count, let reason):
      let message =
        "pod group \"\(trial.group.name)\" needs \(trial.needed) pods to fit together, "
        + "but only \(count) did; \(reason)"
        + (trial.hitSearchLimit ? " The search for another placement reached its limit." : "")
      return reject(trial, message, now: now)
    case .fits(let placements):
      if placements.contains(where: { $0.victims != nil }),
        groups[trial.group]?.passedSizeCheck?.covers(placements) != true
      {
        return checkSize(trial, placements, now: now)
      }
      let nodes = Dictionary(uniqueKeysWithValues: placements.map { ($0.pod.uid, $0.node) })
      if trial.nominations.contains(where: { nodes[$0.key] != $0.value }) { queue.clusterChanged() }
      let isReady = placements.allSatisfy {
        if case .place = $0.decision { true } else { false }
      }
      return isReady ? bind(trial, placements, now: now) : reserve(trial, placements, now: now)
    }
  }

  private mutating func bind(_ trial: GangTrial, _ placements: [GangTrial.Placement], now: Int64)
    -> Step
  {
    let cause = queue.cause(ofBinding: placements.map { ($0.pod.uid, $0.node) })
    let attempts = placements.map { placement in
      // The queue has the newest version, with the status.
      let pod = queue[placement.pod.uid] ?? placement.pod
      assume(pod, on: placement.node, placement.decision)
      return Attempt(pod: pod, cause: cause, decision: placement.decision)
    }
    // The other members follow once the transaction is observed.
    for member in trial.members where queue[member.uid] != nil {
      groups[trial.group]?.parked.insert(member.uid)
      queue.park(member.uid, now: now)
    }
    return .gang(GangBinding(group: trial.group, cause: cause, attempts: attempts))
  }

  /// The whole gang fits once victims are gone or volumes are bound: nominates it until then.
  private mutating func reserve(_ trial: GangTrial, _ placements: [GangTrial.Placement], now: Int64)
    -> Step
  {
    let preempts = placements.contains { $0.victims != nil }
    let message =
      "pod group \"\(trial.group.name)\" fits, and waits for "
      + (preempts ? "preempted pods to terminate" : "its volumes to be bound")
    let cause = trial.members.map { queue.cause(of: $0.uid) }.max() ?? 0
    let byUID = Dictionary(uniqueKeysWithValues: placements.map { ($0.pod.uid, $0) })
    var attempts: [Attempt] = []
    for pod in trial.members.compactMap({ queue[$0.uid] }) {
      var attempt = Attempt(pod: pod, cause: cause, decision: .waiting(message))
      if let placement = byUID[pod.uid] {
        cluster.nominate(pod, on: placement.node)
        if preempts {
          attempt.preemption = Preemption(node: placement.node, victims: placement.victims ?? [])
          cluster.gangs.recordVictims(placement.victims ?? [], of: pod)
        } else if case .awaitVolumes = placement.decision {
          attempt.decision = placement.decision
          cluster.assume(placement.decision)
        }
      } else {
        attempt.losesNomination = trial.nominations[pod.uid] != nil
      }
      if preempts {
        queue.failed(pod.uid, now: now, hasWritten: true)
      } else {
        queue.park(pod.uid, now: now)
      }
      attempts.append(attempt)
    }
    update(trial.group, revision: cause) { group in
      group.failure = .unschedulable(message)
      // Until the deletions are observed, another trial would choose other victims.
      if preempts { group.retryAt = now &+ SchedulingQueue.initialBackoffMilliseconds }
    }
    return .pods(attempts)
  }

  private mutating func reject(_ trial: GangTrial, _ message: String, now: Int64) -> Step {
    for member in trial.members { queue.failed(member.uid, now: now) }
    // Trials of a large gang are expensive, and every change of the cluster may start one.
    let pause = Int64(2 * trial.members.count + trial.searchWork / 500)
    groups[trial.group]?.retryAt = now &+ min(pause, SchedulingQueue.maximumBackoffMilliseconds)
    guard !trial.awaitsVictims else {
      restoreNominations(of: trial)
      return .busy
    }
    if !trial.nominations.isEmpty { queue.clusterChanged() }
    let members = trial.members.compactMap { queue[$0.uid] }
    var attempts = members.map { pod in
      var attempt = Attempt(pod: pod, cause: queue.cause(of: pod.uid), decision: .waiting(message))
      attempt.losesNomination = trial.nominations[pod.uid] != nil
      return attempt
    }
    // Devices stay allocated if a leader failed between allocating and binding.
    if !attempts.isEmpty { attempts[0].returned = cluster.devices.allocations(heldOnlyBy: members) }
    update(trial.group, revision: attempts.map(\.cause).max() ?? 0) {
      $0.failure = .unschedulable(message)
    }
    return .pods(attempts.filter(\.hasNews))
  }

  /// Releases the nodes of a gang whose transaction failed, and returns the reports for its pods.
  mutating func gangBindingFailed(_ gang: GangBinding, _ error: APIStatus, now: Int64) -> [Attempt]
  {
    let released = gang.attempts.filter { bindingFailed($0, retries: true, now: now) }
    // No pod is left if the transaction was committed after all.
    guard !released.isEmpty,
      let message = recordFailure(of: gang, count: gang.attempts.count, error, now: now)
    else { return [] }
    return released.compactMap { queue[$0.pod.uid] }
      .map { Attempt(pod: $0, cause: gang.cause, decision: .failed(message)) }.filter(\.hasNews)
  }

  /// Delays the next trial after a failed transaction of `count` pods, and returns the message to
  /// report, if any.
  mutating func recordFailure(of gang: GangBinding, count: Int, _ error: APIStatus, now: Int64)
    -> String?
  {
    // A deleted or changed member is a race, which the next trial resolves.
    let isRace = error.code == 404 || error.code == 409
    let isTooLarge = error.code == 413
    let message =
      "cannot bind \(count) pods of pod group \"\(gang.group.name)\" in one "
      + "transaction: \(error.message)" + (isTooLarge ? "; a lower minCount avoids this limit" : "")
    update(gang.group, revision: gang.cause) { group in
      group.failedBindings += 1
      group.passedSizeCheck = nil
      let delay =
        isTooLarge
        ? SchedulingQueue.maximumWaitMilliseconds : SchedulingQueue.backoff(group.failedBindings)
      group.retryAt = now &+ delay
      if !isRace { group.failure = .error(message) }
    }
    return isRace ? nil : message
  }
}
