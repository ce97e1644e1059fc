import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Rejects a new PodGroup that references a missing Workload or template.
final class PodGroupWorkloadExistsPlugin: ValidatingAdmission {
  let name: String = "PodGroupWorkloadExists"

  func validates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "podgroups.scheduling.k8s.io")
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    let reference = SchedulingV1alpha2.PodGroup(object).spec.podGroupTemplateRef.workload
    guard reference.isPresent else { return }
    let (name, template) = (reference.workloadName, reference.podGroupTemplateName)
    let key = Key(
      resource: "workloads", group: "scheduling.k8s.io", namespace: object.meta.namespace,
      name: name)
    guard let entry = try await request.cluster.confirmedEntry(key) else {
      throw request.forbidden(object.meta.name, "Workload \"\(name)\" not found; create it first")
    }
    let workload = SchedulingV1alpha2.Workload(try ObjectCodec.parse(entry.value, key: key))
    guard !workload.metadata.isBeingDeleted else {
      throw request.forbidden(object.meta.name, "Workload \"\(name)\" is being deleted")
    }
    let templates = workload.spec.podGroupTemplates.map(\.name)
    guard templates.contains(template) else {
      throw request.forbidden(
        object.meta.name,
        "Workload \"\(name)\" has no PodGroupTemplate \"\(template)\"; use one of "
          + templates.joined(separator: ", "))
    }
  }
}
