import JSONDocument
import KubernetesCore

final class JobStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.tracksGeneration, .orphansByDefault]
  let disabledFields: [[String]] = Workload.disabledFields

  /// Generates a selector on the Job's UID. Validation rejects conflicting labels.
  func completeCreate(_ job: inout JSONValue, _ context: RequestContext) {
    guard job.at("spec", "manualSelector") != true else { return }
    let labels: [(key: String, value: String)] = [
      ("batch.kubernetes.io/controller-uid", job.meta.uid),
      ("batch.kubernetes.io/job-name", job.meta.name),
      ("controller-uid", job.meta.uid), ("job-name", job.meta.name),
    ]
    func fill(_ path: [String], _ value: String) {
      if job.at(path: path) == nil { job.set(.string(value), path: path[...]) }
    }
    for (key, value) in labels { fill(["spec", "template", "metadata", "labels", key], value) }
    fill(["spec", "selector", "matchLabels", "batch.kubernetes.io/controller-uid"], job.meta.uid)
  }

  func prepareForStorage(_ job: inout JSONValue) { Self.defaultLabels(of: &job) }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    Self.defaultLabels(of: &new)
  }

  func warnings(for job: JSONValue, old: JSONValue?) -> [String] {
    Workload.warnings(for: job, old: old) { ObjectWarnings.job(job["spec"], "spec") }
  }

  func deletionWarning(_ options: DeletionOptions) -> String? {
    guard options.propagationPolicy == nil else { return nil }
    return "child pods are preserved by default when jobs are deleted; set "
      + "propagationPolicy=Background to remove them or set propagationPolicy=Orphan to "
      + "suppress this warning"
  }

  /// Gives a Job without labels those of its template, including the generated ones.
  private static func defaultLabels(of job: inout JSONValue) {
    guard job.at("metadata", "labels")?.objectValue?.isEmpty ?? true,
      let labels = job.at("spec", "template", "metadata", "labels")
    else { return }
    job.set(labels, at: "metadata", "labels")
  }
}

final class CronJobStrategy: ResourceStrategy {
  let traits: ResourceTraits = .tracksGeneration
  let disabledFields: [[String]] = PodStrategy.disabledFields(
    ofSpecAt: ["spec", "jobTemplate", "spec", "template", "spec"])

  func warnings(for object: JSONValue, old: JSONValue?) -> [String] {
    Workload.warnings(for: object, old: old) {
      ObjectWarnings.job(object.at("spec", "jobTemplate", "spec"), "spec.jobTemplate.spec")
    }
  }
}
