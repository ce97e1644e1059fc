import ClusterChecks
import JSONDocument
import KubernetesCore

/// The Jobs about which the end of a trial must speak. Pure.
struct RunsLeft: Sendable {
  /// The runs of CronJobs that began under the change, and have not ended.
  private(set) var unfinished: [Subject] = []
  /// The Jobs that no undo repairs, each with the reason and the remedy.
  private(set) var beyondRepair: [Subject: String] = [:]

  init() {}

  /// - Parameters:
  ///   - workloads: Those that the change reaches.
  ///   - lost: As in `JobFailures`, and so is `stuck`.
  init(
    of workloads: some Sequence<Subject>, lost: Set<Subject>, stuck: [Subject: [Subject]],
    before: ClusterState, now: ClusterState
  ) {
    for job in lost { beyondRepair[job] = "the change has made it fail; create it again" }
    for subject in workloads.filter({ $0.isOne(of: .cronJobs) }).sorted() {
      let cronJob = BatchV1.CronJob(now.object(subject) ?? .null)
      unfinished += cronJob.status.active.map {
        Subject(.jobs, namespace: subject.namespace, name: $0.name)
      }.filter { job in now.object(job).map { $0.meta.uid != before.object(job)?.meta.uid } ?? false
      }
      for job in stuck[subject] ?? []
      where BatchV1.Job(now.object(job) ?? .null).spec.template.spec
        != cronJob.spec.jobTemplate.spec.template.spec
      {
        beyondRepair[job] = "it keeps the template of the change, and cannot run; delete it"
      }
    }
  }
}
