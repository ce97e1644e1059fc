import JSONDocument
import KubernetesClient
import KubernetesCore
import NIOConcurrencyHelpers

/// Runs the pods of Jobs to their end.
struct JobController: Sendable {
  private static let trackedIndex = "tracked-by-job"

  private let context: ControllerContext
  private let members: OwnedPods
  private let written = NIOLockedValueBox(WrittenVersions())
  /// By the uids of Jobs.
  private let backoffs = NIOLockedValueBox<[String: JobBackoff]>([:])
  /// Pods that wait for a Job which has let them go.
  private let orphans = WorkQueue<ObjectKey>()

  static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let controller = JobController(context)
    return { await controller.run() }
  }

  private init(_ context: ControllerContext) {
    self.context = context
    let members = OwnedPods(.job, context)
    self.members = members
    members.pods.addIndex(Self.trackedIndex) { pod in
      guard let finalizer = members.kind.finalizer, pod.meta.finalizers.contains(finalizer) else {
        return []
      }
      return members.kind.owner(of: pod).map { [$0.description] } ?? []
    }
    let (orphans, backoffs) = (orphans, backoffs)
    members.pods.addHandler { delta in
      guard let pod = delta.new, Self.isOrphan(pod) else { return }
      orphans.add(delta.key, for: delta)
    }
    members.owners.addHandler { delta in
      guard delta.new == nil else { return }
      backoffs.withLockedValue { $0[delta.object.meta.uid] = nil }
    }
  }

  private func run() async {
    await withTaskGroup(of: Void.self) { group in
      group.addTask { await context.run(members.queue, reconcile: reconcile) }
      group.addTask {
        await context.run(orphans, workers: 1) { key in
          if let pod = members.pods[key], Self.isOrphan(pod) {
            try await members.removeFinalizer(from: [pod], ifUnchanged: true)
          }
          return nil
        }
      }
    }
  }

  private static func isOrphan(_ pod: JSONValue) -> Bool {
    pod.meta.controller == nil
      && PodOwnerKind.job.finalizer.map(pod.meta.finalizers.contains) ?? false
  }

  @Sendable private func reconcile(_ key: ObjectKey) async throws -> Requeue? {
    let job = members.owners[key]
    // Those of a Job that is gone wait for nobody.
    let left = members.pods.list(index: Self.trackedIndex, value: key.description)
      .filter { $0.meta.controller?.uid != job?.meta.uid }
    if !left.isEmpty { try await members.removeFinalizer(from: left) }
    guard let job else {
      written.withLockedValue { $0.forget(key) }
      return nil
    }
    defer {
      // The handler of the deletion may have run before this pass stored its backoff.
      if members.owners[key]?.meta.uid != job.meta.uid {
        backoffs.withLockedValue { $0[job.meta.uid] = nil }
      }
    }
    // Pods that were counted and let go would be missed, and made once more.
    if try await isOutdated(job) { return nil }
    let facts = JobFacts(object: job)
    guard !facts.isForeign else { return nil }
    guard facts.finishedAt == nil else {
      try await members.removeFinalizer(
        from: members.candidates(for: job).owned.filter { JobPod(pod: $0, job: facts).isTracked })
      return nil
    }
    let isSettled = members.isSettled(key)
    let pods = try await members.claim(for: job) { _ in true }
    let planner = JobPlanner(
      job: job, pods: pods, isSettled: isSettled,
      backoff: backoffs.withLockedValue { $0[job.meta.uid] }, now: .now)
    var plan = planner.plan()
    let group = try await JobGangControl(context: context)
      .podGroupName(for: planner, createsPods: !plan.create.isEmpty)
    var failure: (any Error)?
    let ending = await cause(ofEnding: job, status: plan.status)
    do {
      try await carryOut(plan, planner, podGroup: group, ending: ending)
    } catch {
      failure = error
      plan.status = planner.plan(isCarriedOut: false).status
    }
    var cause = await members.causes.causes(of: job).progress
    if let ending, JobEnding.known(job) == nil { cause = ending }
    if let status = plan.status {
      let updated = try await WriteContext.with(cause) {
        try await context.updateStatus(.jobs, of: job, to: status)
      }
      written.withLockedValue { $0.wrote(updated) }
      backoffs.withLockedValue { $0[job.meta.uid] = plan.backoff }
    }
    await WriteContext.with(cause) {
      for event in plan.events {
        context.recorder.record(
          about: members.kind.eventReference(to: job), event.isWarning ? .warning : .normal,
          reason: event.reason, message: event.message)
      }
    }
    try await members.removeFinalizer(from: plan.release)
    if let failure { throw failure }
    return plan.waitMilliseconds.map { .after(milliseconds: $0 + 1) }
  }

  /// Returns the cause of a Job's ending: its deadline or its last pod event. Nil if it is not ending.
  ///
  /// - Parameter status: The planned status, if it differs.
  private func cause(ofEnding job: JSONValue, status: JSONValue?) async -> WriteCause? {
    guard let ending = JobEnding.known(status.map { ["status": $0] } ?? job) else { return nil }
    guard ending.reason == "DeadlineExceeded" else {
      return await members.causes.causes(of: job).progress
    }
    let seconds = BatchV1.Job(job).spec.activeDeadlineSeconds ?? 0
    return WriteCause(reason: "activeDeadlineSeconds (\(seconds) s) ran out")
  }

  /// Whether the informer has yet to show the Job as it is after its last status.
  private func isOutdated(_ job: JSONValue) async throws -> Bool {
    if !written.withLockedValue({ $0.knows(job) }) {
      let present = try await ignoringNotFound {
        try await context.client.get(.jobs, namespace: job.meta.namespace, name: job.meta.name)
      }
      guard let present else { return true }
      written.withLockedValue { $0.wrote(present) }
    }
    return written.withLockedValue { $0.isOutdated(job) }
  }

  private func carryOut(
    _ plan: JobPlanner.Plan, _ planner: JobPlanner, podGroup: String?, ending: WriteCause?
  ) async throws {
    let job = planner.job
    try await members.removeFinalizer(from: plan.discard)
    try await members.delete(plan.discard + plan.end, for: job, cause: ending)
    let (kind, create) = (members.kind, plan.create)
    try await members.create(create.count, for: job) { position in
      let new = create[position]
      let prefix = new.index.map { "\(job.meta.name)-\($0)-" } ?? "\(job.meta.name)-"
      var template = CoreV1.PodTemplateSpec(planner.template(new))
      // The PodGroup is not an owner of the pod: its finalizer waits for the pod, so the garbage
      // collector would delete neither.
      if let podGroup { template.spec.schedulingGroup.podGroupName = podGroup }
      return kind.pod(
        of: job, template: template.json, name: NameSuffix.name(prefix: prefix), prefix: prefix)
    }
  }
}
