import APIRegistry
import JSONDocument
import KubernetesCore

/// Rejects a resize that needs a feature which the pod's node does not declare (KEP-5328).
final class NodeDeclaredFeatureValidatorPlugin: ValidatingAdmission {
  let name: String = "NodeDeclaredFeatureValidator"

  func validates(_ target: AdmissionTarget) -> Bool { target.matches(.update, "pods", "resize") }

  func validate(_ pod: JSONValue, _ request: AdmissionRequest) async throws(APIStatus) {
    let features = PodResize.features(from: request.oldObject ?? pod, to: pod)
    guard !features.isEmpty, let node = try await request.node(ofResizedPod: pod) else { return }
    let declared = node.at("status", "declaredFeatures")?.arrayValue ?? []
    let missing = features.filter { !declared.contains(.string($0)) }
    guard !missing.isEmpty else { return }
    throw request.forbidden(
      pod.meta.name,
      "pod update requires features \(missing.joined(separator: ", ")) which are not available "
        + "on node \(GoFormat.quoted(node.meta.name))")
  }
}
