import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Keeps the numbered pods of each StatefulSet, with their claims.
struct StatefulSetController: Sendable {
  private let context: ControllerContext
  private let members: OwnedPods
  private let revisions: Revisions
  private let claims: Informer
  /// A node may refuse a pod again and again. Soon after it takes it there is to be one.
  private let failed = NIOLockedValueBox(FailedPods(longestPause: 15_000))

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = StatefulSetController(context)
    return { await controller.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    members = OwnedPods(.statefulSet, context)
    revisions = Revisions(.statefulSet, context, queue: members.queue)
    claims = context.informers.informer(.persistentVolumeClaims)
    let (queue, statefulSets) = (members.queue, members.owners)
    claims.addHandler { delta in
      // A pod may wait for a claim to go, or for the next one.
      if let new = delta.new {
        guard let old = delta.old, old.meta.ownerReferences != new.meta.ownerReferences else {
          return
        }
      }
      for statefulSet in statefulSets.list(
        index: SharedIndex.namespace, value: delta.key.namespace)
      where StatefulPod(statefulSet: statefulSet).isClaim(delta.key.name) {
        queue.add(statefulSet.key, cause: delta.revision)
      }
    }
  }

  private func run() async {
    await context.run(members.queue, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let statefulSet = members.owners[key], !statefulSet.meta.isBeingDeleted else {
      return nil
    }
    let names = StatefulPod(statefulSet: statefulSet)
    let isSettled = members.isSettled(key)
    let pods = try await members.claim(for: statefulSet) { names.ordinal(of: $0) != nil }
    guard let history = try await revisions.history(of: statefulSet), let update = history.present
    else {
      return nil
    }
    let name = statefulSet.at("status", "currentRevision")?.stringValue
    let current = history.old.first { $0.meta.name == name } ?? update
    var planner = StatefulSetPlanner(
      statefulSet: statefulSet, pods: pods, current: current.meta.name,
      update: update.meta.name, now: .now)
    planner.imitatesUpstream = context.options.imitatesUpstream
    var failure: (any Error)?
    var pause: Int64?
    if isSettled {
      do {
        // Before pods are deleted: some claims are to go with them.
        for pod in pods {
          try await carryOut(names.claimSteps(pod) { claims[$0] }, pod.meta.name, names)
          try await restoreIdentity(of: pod, names)
        }
        for step in planner.steps() {
          if let rest = self.pause(step, statefulSet) {
            pause = min(pause ?? rest, rest)
            continue
          }
          try await carryOut(step, names) {
            planner.revision(of: $0) == update.meta.name ? update : current
          }
        }
      } catch { failure = error }
      // The revision that is left behind is of use until the update is complete.
      try await revisions.trim(history, pods: pods, keeping: current.meta.name)
    }
    if let status = planner.status() {
      try await members.updateStatus(of: statefulSet, to: status)
    }
    if let failure { throw failure }
    return [planner.nextAvailability(), pause].compactMap { $0 }.min()
      .map { .after(milliseconds: $0 + 1) }
  }

  private func restoreIdentity(of pod: JSONValue, _ names: StatefulPod) async throws {
    guard let patch = names.identityPatch(pod) else { return }
    _ = try await ignoringNotFound {
      try await WriteContext.with(WriteCause(versionOf: pod)) {
        try await context.client.patch(
          .pods, namespace: pod.meta.namespace, name: pod.meta.name, patch: patch, type: .merge,
          subresource: nil)
      }
    }
  }

  /// How long a pod that failed stays yet.
  private func pause(_ step: StatefulSetPlanner.Step, _ statefulSet: JSONValue) -> Int64? {
    guard case .delete(let pod, isScaledAway: false) = step, CoreV1.Pod(pod).isTerminal else {
      return nil
    }
    let place = FailedPods.Place(
      owner: "\(statefulSet.meta.uid)/\(statefulSet.meta.generation)", name: pod.meta.name)
    let now = MonotonicClock.nowNanoseconds / 1_000_000
    return failed.withLockedValue { $0.pause(place, now: now) }
  }

  private func carryOut(
    _ step: StatefulSetPlanner.Step, _ names: StatefulPod, revision: (Int) -> JSONValue
  ) async throws {
    let statefulSet = names.statefulSet
    switch step {
    case .create(let ordinal):
      // The set hears of it when the claim has gone.
      if names.hasLeavingClaim(ordinal, { claims[$0] }) { return }
      let missing = names.missingClaims(ordinal) { claims[$0] }
      let cause = await members.causes.causes(of: statefulSet).cause(of: names.name(ordinal))
      try await WriteContext.with(cause) {
        try await carryOut(missing.map { .create($0) }, names.name(ordinal), names)
      }
      let pod = names.pod(ordinal, revision: revision(ordinal))
      try await members.create(1, for: statefulSet) { _ in pod }
      for claim in names.existingClaims(ordinal, { claims[$0] }) { reportConflict(claim, names) }
    case .delete(let pod, _): try await members.delete([pod], for: statefulSet)
    }
  }

  private func carryOut(_ steps: [StatefulPod.ClaimStep], _ pod: String, _ names: StatefulPod)
    async throws
  {
    for step in steps {
      switch step {
      case .create(let claim): try await create(claim, for: names.statefulSet, pod: pod)
      case .update(let claim):
        reportConflict(claim, names)
        _ = try await ignoringNotFound {
          try await context.client.update(
            .persistentVolumeClaims, namespace: claim.meta.namespace, name: claim.meta.name,
            object: claim)
        }
      }
    }
  }

  /// Warns if the retention policy is ignored for a claim.
  private func reportConflict(_ claim: JSONValue, _ names: StatefulPod) {
    guard names.hasConflictingController(claim) else { return }
    context.recorder.record(
      about: members.kind.eventReference(to: names.statefulSet), .warning,
      reason: "ConflictingController",
      message: "The retention policy is ignored for PersistentVolumeClaim \(claim.meta.name), "
        + "which another controller owns. Remove that owner reference to apply the policy.")
  }

  private func create(_ claim: JSONValue, for statefulSet: JSONValue, pod: String) async throws {
    let reference = members.kind.eventReference(to: statefulSet)
    let action = "Create Claim \(claim.meta.name)"
    let subject = "Pod \(pod) in StatefulSet \(statefulSet.meta.name)"
    do {
      _ = try await context.client.create(
        .persistentVolumeClaims, namespace: claim.meta.namespace, object: claim)
      context.recorder.record(
        about: reference, reason: "SuccessfulCreate", message: "\(action) \(subject) success")
    } catch let status as APIStatus where status.reason == "AlreadyExists" {
      return
    } catch {
      context.recorder.record(
        about: reference, .warning, reason: "FailedCreate",
        message: "\(action) for \(subject) failed error: \(error.apiMessage)")
      throw error
    }
  }
}
