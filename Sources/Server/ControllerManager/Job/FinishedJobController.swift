import KubernetesClient
import KubernetesCore

/// Deletes Jobs some time after they have ended, where they ask for it.
enum FinishedJobController {
  @Sendable static func make(_ context: ControllerContext) -> @Sendable () async -> Void {
    let jobs = context.informers.informer(.jobs)
    let queue = WorkQueue<ObjectKey>()
    jobs.addHandler { delta in
      guard delta.new?.at("spec", "ttlSecondsAfterFinished") != nil else { return }
      queue.add(delta.key, cause: delta.revision)
    }
    return {
      await context.run(queue) { key in
        guard let job = jobs[key], !job.meta.isBeingDeleted,
          let seconds = job.at("spec", "ttlSecondsAfterFinished")?.intValue,
          let end = JobFacts(object: job).finishedAt
        else { return nil }
        if let rest = Deadline(seconds: seconds, after: end).remainingMilliseconds(at: .now) {
          return .after(milliseconds: rest)
        }
        // With the version: one whose time was extended meanwhile stays.
        let cause = WriteCause(reason: "ttlSecondsAfterFinished (\(seconds) s) ran out")
        _ = try await ignoringNotFound {
          try await WriteContext.with(cause) {
            try await context.client.delete(
              .jobs, namespace: key.namespace, name: key.name,
              options: DeleteOptions(
                propagationPolicy: "Foreground", preconditionUID: job.meta.uid,
                preconditionResourceVersion: job.meta.resourceVersion))
          }
        }
        return nil
      }
    }
  }
}
