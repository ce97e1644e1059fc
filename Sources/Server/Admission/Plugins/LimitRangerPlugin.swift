import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Applies the container defaults of LimitRanges, and enforces their bounds on pods and claims.
final class LimitRangerPlugin: MutatingAdmission, ValidatingAdmission {
  let name: String = "LimitRanger"

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "pods") || target.matches(.update, "pods", "resize")
  }

  func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) {
    let ranges = self.ranges(request)
    guard !ranges.isEmpty else { return }
    let metadata = pod["metadata"]
    LimitRanges.addDefaults(to: &pod, ranges: ranges)
    // A resize cannot change annotations.
    if request.operation == .update { pod["metadata"] = metadata }
  }

  func validates(_ target: AdmissionTarget) -> Bool {
    mutates(target) || target.matches(.create, "persistentvolumeclaims")
      || target.matches(.update, "persistentvolumeclaims")
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    let ranges = self.ranges(request)
    guard !ranges.isEmpty else { return }
    let violation =
      request.resource.resource == "pods"
      ? LimitRanges.refusal(ofPod: object, ranges: ranges)
      : LimitRanges.refusal(ofClaim: object, ranges: ranges)
    if let violation { throw request.forbidden(object.meta.name, violation) }
  }

  private func ranges(_ request: AdmissionRequest) -> [JSONValue] {
    // An object that is being deleted must be able to lose its finalizers.
    guard request.oldObject?.meta.isBeingDeleted != true else { return [] }
    let prefix = Key(resource: "limitranges", group: "", namespace: request.namespace, name: "")
    return request.cluster.entries(prefix: prefix).compactMap { try? JSONValue(parsing: $0.value) }
  }
}
