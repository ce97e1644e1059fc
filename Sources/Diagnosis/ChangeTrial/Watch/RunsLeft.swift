import ClusterChecks
import JSONDocument
import KubernetesCore

/// The runs of CronJobs that began under a change, and have not ended. Pure.
struct RunsLeft: Sendable {
  private(set) var jobs: [Subject] = []
  /// One for each with a template that its CronJob had neither before the change nor has now.
  private(set) var outdated: [Finding] = []

  init() {}

  /// - Parameter workloads: Those that the change reaches.
  init(of workloads: some Sequence<Subject>, before: ClusterState, now: ClusterState) {
    for subject in workloads.filter({ $0.isOne(of: .cronJobs) }).sorted() {
      let cronJob = BatchV1.CronJob(now.object(subject) ?? .null)
      let templates = [cronJob, BatchV1.CronJob(before.object(subject) ?? .null)]
        .map(\.spec.jobTemplate.spec.template.spec)
      for reference in cronJob.status.active {
        let job = Subject(.jobs, namespace: subject.namespace, name: reference.name)
        guard let object = now.object(job), object.meta.uid != before.object(job)?.meta.uid else {
          continue
        }
        jobs.append(job)
        if !templates.contains(BatchV1.Job(object).spec.template.spec) {
          outdated.append(
            Finding(
              .harm, .jobFailed, job,
              "still has the template of the change; let it end, or delete it"))
        }
      }
    }
  }
}
