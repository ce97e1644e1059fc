import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Rejects a change of `parallelism` in a Job whose PodGroup is a gang, because `minCount` is
/// immutable.
final class JobValidationPlugin: ValidatingAdmission {
  let name: String = "JobValidation"

  func validates(_ target: AdmissionTarget) -> Bool { target.matches(.update, "jobs.batch") }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    guard let old = request.oldObject.map({ BatchV1.Job($0) }),
      old.spec.parallelism != BatchV1.Job(object).spec.parallelism
    else { return }
    let named = old.spec.template.spec.schedulingGroup.podGroupName
    // With an empty name, this is the prefix of the namespace's PodGroups.
    let key = Key(
      resource: "podgroups", group: "scheduling.k8s.io", namespace: old.metadata.namespace,
      name: named)
    var entries: [Entry] = []
    if named.isEmpty {
      entries = request.cluster.entries(prefix: key)
    } else if let entry = try await request.cluster.confirmedEntry(key) {
      entries = [entry]
    }
    for entry in entries {
      let group = SchedulingV1alpha2.PodGroup(try ObjectCodec.parse(entry.value, key: entry.key))
      guard group.spec.schedulingPolicy.gang.isPresent,
        !named.isEmpty || group.metadata.controller?.uid == old.metadata.uid
      else { continue }
      throw request.forbidden(
        old.metadata.name,
        "cannot change parallelism for a Job referencing gang-scheduled PodGroup "
          + "\"\(group.metadata.name)\"; create a new Job instead")
    }
  }
}
