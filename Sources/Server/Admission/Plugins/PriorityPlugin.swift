import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore
import KubernetesRules

/// Resolves a pod's PriorityClass, and allows only one class to be the global default.
final class PriorityPlugin: MutatingAdmission, ValidatingAdmission {
  let name: String = "Priority"

  private static let prefix: Key = Key(
    resource: "priorityclasses", group: "scheduling.k8s.io", namespace: nil, name: "")

  /// Each class if it is a global default, otherwise `nil`.
  private let defaults: CompiledObjects<JSONValue?> = CompiledObjects {
    $0["globalDefault"]?.boolValue == true ? $0 : nil
  }

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "pods") || target.matches(.update, "pods")
  }

  func mutate(_ pod: inout JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    guard let old = request.oldObject else { return try resolveClass(of: &pod, request) }
    // Keeps the resolved values when the client omits them.
    for field in ["priority", "preemptionPolicy"] where pod.at("spec", field) == nil {
      if let value = old.at("spec", field) { pod.set(value, at: "spec", field) }
    }
  }

  func validates(_ target: AdmissionTarget) -> Bool {
    target.isCreateOrUpdate && target.groupResource == "priorityclasses.scheduling.k8s.io"
  }

  func validate(_ object: JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    guard object["globalDefault"]?.boolValue == true,
      let present = try globalDefault(request.cluster), present.meta.name != object.meta.name
    else { return }
    throw request.forbidden(
      object.meta.name,
      "PriorityClass \(present.meta.name) is already marked as default. Only one default can exist")
  }

  private func resolveClass(of pod: inout JSONValue, _ request: AdmissionRequest) throws(APIStatus)
  {
    let name = pod.at("spec", "priorityClassName")?.stringValue ?? ""
    let priorityClass =
      name.isEmpty ? try globalDefault(request.cluster) : try find(name, for: pod, request)
    let value = priorityClass?["value"]?.intValue ?? 0
    let policy = priorityClass?["preemptionPolicy"]?.stringValue ?? "PreemptLowerPriority"
    let podName = pod.refusedName
    func mismatch(_ field: String, _ given: String, _ computed: String) -> APIStatus {
      request.forbidden(
        podName,
        "the \(field) (\(given)) must not be provided in pod spec; priority admission controller "
          + "computed \(computed) from the given PriorityClass name")
    }
    if let given = pod.at("spec", "priority")?.intValue, given != value {
      throw mismatch("integer value of priority", "\(given)", "\(value)")
    }
    if let given = pod.at("spec", "preemptionPolicy")?.stringValue, given != policy {
      throw mismatch("string value of PreemptionPolicy", given, policy)
    }
    if name.isEmpty, let priorityClass {
      pod.set(.string(priorityClass.meta.name), at: "spec", "priorityClassName")
    }
    pod.set(.int(value), at: "spec", "priority")
    pod.set(.string(policy), at: "spec", "preemptionPolicy")
  }

  /// Returns a class by name. The system classes are known even before bootstrap has created them.
  private func find(_ name: String, for pod: JSONValue, _ request: AdmissionRequest)
    throws(APIStatus) -> JSONValue
  {
    let key = Key(
      resource: "priorityclasses", group: "scheduling.k8s.io", namespace: "", name: name)
    if let entry = request.cluster.entry(key) {
      return try ObjectCodec.parse(entry.value, key: key)
    }
    guard let value = Validation.systemPriorities[name] else {
      throw request.forbidden(pod.refusedName, "no PriorityClass with name \(name) was found")
    }
    return ["value": .int(value)]
  }

  /// Returns the global default class; of several, the one with the lowest value.
  private func globalDefault(_ cluster: AdmissionCluster) throws(APIStatus) -> JSONValue? {
    var found: JSONValue?
    for entry in cluster.entries(prefix: Self.prefix) {
      guard let candidate = try defaults.value(of: entry) else { continue }
      if let lowest = found?["value"]?.intValue, lowest <= candidate["value"]?.intValue ?? 0 {
        continue
      }
      found = candidate
    }
    return found
  }
}
