import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Allows an in-place resize only on Linux and within the node's allocatable resources.
final class PodResizeValidatorPlugin: ValidatingAdmission {
  let name: String = "PodResizeValidator"

  func validates(_ target: AdmissionTarget) -> Bool { target.matches(.update, "pods", "resize") }

  func validate(_ pod: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    guard let node = try await request.node(ofResizedPod: pod),
      let violation = PodResize.refusal(of: pod, on: node)
    else { return }
    var status = request.forbidden(pod.meta.name, violation.message)
    status.causes = [APIStatus.Cause(reason: violation.reason, message: "", field: "")]
    throw status
  }
}

extension AdmissionRequest {
  /// Returns the pod's node, or `nil` if the pod is unbound or its spec is unchanged.
  ///
  /// - Throws: 403 if the node does not exist.
  func node(ofResizedPod pod: JSONValue) async throws(APIStatus) -> JSONValue? {
    let name = pod.at("spec", "nodeName")?.stringValue ?? ""
    guard !name.isEmpty, pod.at("metadata", "generation") != oldObject?.at("metadata", "generation")
    else { return nil }
    let key = Key(resource: "nodes", group: "", namespace: "", name: name)
    guard let entry = try await cluster.confirmedEntry(key) else {
      throw forbidden(pod.meta.name, "node \(GoFormat.quoted(name)) not found")
    }
    return try ObjectCodec.parse(entry.value, key: key)
  }
}
