import JSONDocument
import KubernetesClient
import KubernetesCore

/// Decides whether a Job is scheduled as a gang, and builds its Workload and PodGroup. Pure.
struct JobGangPlanner {
  /// The annotation by which a Job opts in, in place of upstream's `WorkloadWithJob` feature gate.
  static let annotation: String = "taffrail.dev/gang-scheduling"

  private let planner: JobPlanner
  private let job: BatchV1.Job

  /// Returns nil for a Job without the annotation, or with the value `false`.
  init?(_ planner: JobPlanner) {
    guard planner.job.meta.annotation(Self.annotation) ?? "false" != "false",
      !planner.job.meta.isBeingDeleted
    else { return nil }
    self.planner = planner
    job = BatchV1.Job(planner.job)
  }

  /// The reason why the Job cannot get a PodGroup; nil if it has the shape of a gang.
  var obstacle: String? {
    let facts = planner.facts
    if job.metadata.annotation(Self.annotation) != "true" {
      return "its value must be \"true\" or \"false\""
    }
    if job.spec.template.spec.schedulingGroup.isPresent {
      return "the pod template already has a schedulingGroup; remove one of the two"
    }
    guard facts.isIndexed, facts.parallelism > 1, facts.completions == facts.parallelism else {
      return "a gang needs completionMode Indexed, parallelism above 1 and completions equal to it"
    }
    return nil
  }

  /// Whether the Job has never started. A Job that has started without a Workload gets none.
  var isNew: Bool {
    planner.pods.isEmpty && job.status.startTime == nil && job.status.succeeded ?? 0 == 0
      && job.status.failed ?? 0 == 0 && !job.status.conditions.contains { $0.type == "Suspended" }
  }

  /// Whether new pods can complete the gang. They cannot after an index has failed for good or a
  /// succeeded pod was deleted, and would stay Pending as members.
  func canComplete(_ group: SchedulingV1alpha2.PodGroup) -> Bool {
    let succeeded = planner.pods.count { $0.hasSucceeded && !$0.pod.meta.isBeingDeleted }
    let ended = planner.succeededIndexes.union(planner.failedIndexes ?? CompletionIndexes())
    return !group.metadata.isBeingDeleted
      && planner.facts.parallelism - ended.count + succeeded >= group.minCount
  }

  var workloadName: String { "\(job.metadata.name)-\(Self.hash(job.metadata.uid))" }
  var podGroupName: String {
    "\(workloadName)-\(templateName)-\(Self.hash(workloadName + templateName))"
  }

  /// A DNS label, like the name of an Indexed Job.
  private var templateName: String { "\(job.metadata.name.prefix(57))-pgt-0" }

  private static func hash(_ text: String) -> String {
    NameSuffix.encoded(PodTemplate.digest(.string(text), salt: 0))
  }

  var workload: JSONValue {
    let policy: JSONValue = ["gang": ["minCount": JSONValue(planner.facts.parallelism)]]
    let spec: JSONValue = [
      "controllerRef": ["apiGroup": "batch", "kind": "Job", "name": .string(job.metadata.name)],
      "podGroupTemplates": [["name": .string(templateName), "schedulingPolicy": policy]],
    ]
    return object("Workload", workloadName, spec: spec, otherOwners: [])
  }

  func podGroup(of workload: SchedulingV1alpha2.Workload) -> JSONValue {
    let template = workload.spec.podGroupTemplates.first ?? .init([:])
    let reference: JSONValue = [
      "workloadName": .string(workloadName), "podGroupTemplateName": .string(template.name),
    ]
    let owner = OwnerReference(
      apiVersion: GroupVersionResource.workloads.apiVersion, kind: "Workload", name: workloadName,
      uid: workload.metadata.uid)
    let spec: JSONValue = [
      "podGroupTemplateRef": ["workload": reference],
      "schedulingPolicy": template.schedulingPolicy.json,
    ]
    return object("PodGroup", podGroupName, spec: spec, otherOwners: [owner])
  }

  private func object(
    _ kind: String, _ name: String, spec: JSONValue, otherOwners: [OwnerReference]
  ) -> JSONValue {
    let owners = [PodOwnerKind.job.reference(to: job.json)] + otherOwners
    let metadata: JSONValue = [
      "name": .string(name), "namespace": .string(job.metadata.namespace),
      "ownerReferences": .array(owners.map(\.json)),
    ]
    return [
      "apiVersion": .string(GroupVersionResource.podGroups.apiVersion), "kind": .string(kind),
      "metadata": metadata, "spec": spec,
    ]
  }
}
