import JSONDocument
import KubernetesClient
import KubernetesCore

/// Finds or creates the Workload and PodGroup of a Job.
///
/// It reads from the API server: with a stale informer, some pods would miss their gang.
struct JobGangControl: Sendable {
  let context: ControllerContext

  /// Returns the name of the PodGroup that the Job's new pods join; nil if they join none.
  ///
  /// Call it before the Job's first status update, which ends `JobGangPlanner.isNew`.
  func podGroupName(for planner: JobPlanner, createsPods: Bool) async throws -> String? {
    guard !context.options.imitatesUpstream, let gang = JobGangPlanner(planner),
      gang.isNew || createsPods
    else { return nil }
    let job = planner.job
    if let obstacle = gang.obstacle {
      recordIgnored(job, obstacle)
      return nil
    }
    var group = try await find(.podGroups, gang.podGroupName, of: job)
    if group == nil {
      var workload = try await find(.workloads, gang.workloadName, of: job)
      if workload == nil, gang.isNew {
        workload = try await create(.workloads, gang.workload, for: job)
        record(
          job, .normal, "WorkloadCreated",
          "Created Workload \(gang.workloadName) for Job \(job.meta.name)")
      }
      guard let workload, workload.isControlled(by: job), !workload.meta.isBeingDeleted else {
        recordIgnored(job, "the Job has started and has no Workload; create the Job again")
        return nil
      }
      group = try await create(.podGroups, gang.podGroup(of: .init(workload)), for: job)
    }
    guard let group, group.isControlled(by: job), gang.canComplete(.init(group)) else {
      recordIgnored(job, "its PodGroup can no longer reach minCount, so new pods do not join it")
      return nil
    }
    return group.meta.name
  }

  private func find(_ resource: GroupVersionResource, _ name: String, of job: JSONValue)
    async throws -> JSONValue?
  {
    try await ignoringNotFound {
      try await context.client.get(resource, namespace: job.meta.namespace, name: name)
    }
  }

  private func create(_ resource: GroupVersionResource, _ object: JSONValue, for job: JSONValue)
    async throws -> JSONValue
  {
    do {
      return try await WriteContext.with(WriteCause(versionOf: job)) {
        try await context.client.create(resource, namespace: job.meta.namespace, object: object)
      }
    } catch {
      if (error as? APIStatus)?.saysNamespaceIsTerminating != true {
        record(job, .warning, "FailedCreate", "Error creating: \(error.apiMessage)")
      }
      throw error
    }
  }

  private func recordIgnored(_ job: JSONValue, _ reason: String) {
    record(
      job, .warning, "GangSchedulingIgnored",
      "The annotation \(JobGangPlanner.annotation) has no effect: \(reason)")
  }

  private func record(
    _ job: JSONValue, _ kind: RecordedEvent.Kind, _ reason: String, _ message: String
  ) {
    context.recorder.record(
      about: PodOwnerKind.job.eventReference(to: job), kind, reason: reason, message: message)
  }
}
