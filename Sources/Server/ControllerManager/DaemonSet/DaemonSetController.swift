import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Keeps one pod of each DaemonSet on every node that it selects.
struct DaemonSetController: Sendable {
  private let context: ControllerContext
  private let members: OwnedPods
  private let nodes: Informer
  private let revisions: Revisions
  private let failed = NIOLockedValueBox(FailedPods())

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = DaemonSetController(context)
    return { await controller.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    nodes = context.informers.informer(.nodes)
    members = OwnedPods(.daemonSet, context)
    revisions = Revisions(.daemonSet, context, queue: members.queue)
    let (queue, daemonSets, causes) = (members.queue, members.owners, members.causes)
    nodes.addHandler { [nodes] delta in
      // Heartbeats move no pod.
      if let old = delta.old, let new = delta.new,
        old.meta.labelObject == new.meta.labelObject,
        old.at("spec", "taints") == new.at("spec", "taints")
      {
        return
      }
      // The first list has the revisions of heartbeats, and every DaemonSet is reconciled after it.
      guard nodes.isSynced else { return }
      for daemonSet in daemonSets.list() {
        let placement = DaemonPlacement(daemonSet)
        guard delta.old.map(placement.verdict) != delta.new.map(placement.verdict) else { continue }
        causes.update(daemonSet.key) { $0.slotChanged(delta.key.name, at: delta.revision) }
        queue.wake(daemonSet.key, by: delta.revision)
      }
    }
  }

  private func run() async {
    await context.run(members.queue, reconcile: reconcile)
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    guard let daemonSet = members.owners[key], !daemonSet.meta.isBeingDeleted else { return nil }
    let reference = members.kind.eventReference(to: daemonSet)
    if members.kind.selector(of: daemonSet).isEverything {
      context.recorder.record(
        about: reference, .warning, reason: "SelectingAll",
        message: "This daemon set is selecting all pods. A non-empty selector is required.")
      return nil
    }
    let isSettled = members.isSettled(key)
    let pods = try await members.claim(for: daemonSet) { _ in true }
    guard let history = try await revisions.history(of: daemonSet), let present = history.present
    else { return nil }
    let planner = DaemonSetPlanner(
      daemonSet: daemonSet, nodes: nodes.list(), pods: pods,
      hash: history.podHash(of: present), now: .now)
    var failure: (any Error)?
    var wait: Int64?
    if isSettled {
      do {
        wait = try await carryOut(planner.plan(), planner)
      } catch { failure = error }
      try await revisions.trim(history, pods: pods)
    }
    if let status = planner.status() {
      try await members.updateStatus(of: daemonSet, to: status)
    }
    if let failure { throw failure }
    return [wait, planner.nextAvailability()].compactMap { $0 }.min()
      .map { .after(milliseconds: $0 + 1) }
  }

  /// - Returns: after how many milliseconds a failed pod may be replaced.
  private func carryOut(_ plan: DaemonSetPlanner.Plan, _ planner: DaemonSetPlanner) async throws
    -> Int64?
  {
    let daemonSet = planner.daemonSet
    var plan = plan
    var wait: Int64?
    for pod in plan.failed {
      let place = FailedPods.Place(
        owner: "\(daemonSet.meta.uid)/\(daemonSet.meta.generation)",
        name: CoreV1.Pod(pod).spec.nodeName)
      let now = MonotonicClock.nowNanoseconds / 1_000_000
      if let pause = failed.withLockedValue({ $0.pause(place, now: now) }) {
        plan.delete.removeAll { $0 == pod }
        wait = min(wait ?? pause, pause)
        continue
      }
      let isFailed = CoreV1.Pod(pod).status.phase == "Failed"
      context.recorder.record(
        about: members.kind.eventReference(to: daemonSet), isFailed ? .warning : .normal,
        reason: isFailed ? "FailedDaemonPod" : "SucceededDaemonPod",
        message: "Found \(isFailed ? "failed" : "succeeded") daemon pod \(pod.key) on node "
          + "\(CoreV1.Pod(pod).spec.nodeName), will try to \(isFailed ? "kill" : "delete") it")
    }
    plan = plan.firstBurst
    try await members.delete(plan.delete, for: daemonSet)
    let (kind, hash, create) = (members.kind, planner.hash, plan.create)
    let prefix = "\(daemonSet.meta.name)-"
    try await members.create(create.count, for: daemonSet) { position in
      kind.pod(
        of: daemonSet,
        template: DaemonPlacement.template(of: daemonSet, node: create[position], hash: hash),
        name: NameSuffix.name(prefix: prefix), prefix: prefix)
    }
    return wait
  }
}
