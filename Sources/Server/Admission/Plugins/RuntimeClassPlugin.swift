import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Applies the overhead, node selector and tolerations of a pod's RuntimeClass.
final class RuntimeClassPlugin: MutatingAdmission, ValidatingAdmission {
  let name: String = "RuntimeClass"

  func mutates(_ target: AdmissionTarget) -> Bool { target.matches(.create, "pods") }

  func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    guard let name = pod.at("spec", "runtimeClassName")?.stringValue else { return }
    guard !name.isEmpty else { throw .withoutReason("resource name may not be empty") }
    let key = Key(resource: "runtimeclasses", group: "node.k8s.io", namespace: "", name: name)
    guard let entry = try await request.cluster.confirmedEntry(key) else {
      throw request.forbidden(pod.refusedName, "pod rejected: RuntimeClass \"\(name)\" not found")
    }
    try apply(try ObjectCodec.parse(entry.value, key: key), to: &pod)
  }

  func validates(_ target: AdmissionTarget) -> Bool { mutates(target) }

  /// Rejects an overhead on a pod without a RuntimeClass.
  func validate(_ pod: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    guard (pod.at("spec", "runtimeClassName")?.stringValue ?? "").isEmpty,
      pod.at("spec", "overhead")?.objectValue?.isEmpty == false
    else { return }
    throw request.forbidden(
      pod.refusedName,
      "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")
  }

  private func apply(_ runtime: JSONValue, to pod: inout JSONValue) throws(APIStatus) {
    let given = pod.at("spec", "overhead")?.objectValue ?? [:]
    let overhead = runtime.at("overhead", "podFixed")
    let fixed = overhead?.objectValue ?? [:]
    if fixed.isEmpty, !given.isEmpty {
      throw .forbidden(
        .pods, name: pod.refusedName,
        "pod rejected: Pod Overhead set without corresponding RuntimeClass defined Overhead")
    }
    if !fixed.isEmpty {
      if !given.isEmpty,
        PodResources.amounts(overhead) != PodResources.amounts(pod.at("spec", "overhead"))
      {
        throw .forbidden(
          .pods, name: pod.refusedName,
          "pod rejected: Pod's Overhead doesn't match RuntimeClass's defined Overhead")
      }
      pod.set(overhead, at: "spec", "overhead")
    }
    let scheduling = runtime["scheduling"]
    for (label, value) in scheduling?["nodeSelector"]?.objectValue ?? [:] {
      if let own = pod.at("spec", "nodeSelector", label), own != value {
        throw .forbidden(
          .pods, name: pod.refusedName,
          "conflict: runtimeClass.scheduling.nodeSelector[\(label)] = \(value.stringValue ?? ""); "
            + "pod.spec.nodeSelector[\(label)] = \(own.stringValue ?? "")")
      }
      pod.set(value, at: "spec", "nodeSelector", label)
    }
    guard scheduling.map({ !$0.isNull }) ?? false else { return }
    let own = pod.at("spec", "tolerations")?.arrayValue ?? []
    let tolerations = Tolerations.merge(own, scheduling?["tolerations"]?.arrayValue ?? [])
    if tolerations != own { pod.set(.array(tolerations), at: "spec", "tolerations") }
  }
}
