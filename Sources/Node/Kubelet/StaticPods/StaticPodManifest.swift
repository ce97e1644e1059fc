import Crypto
import Foundation
import JSONDocument
import KubernetesCore
import KubernetesRules
import KubernetesSchema
import NodeSettings
import YAMLDocument

/// The pod that a manifest defines, defaulted and validated as the API server would. Pure.
struct StaticPodManifest: Sendable {
  /// The most validation errors or warnings reported for a manifest.
  private static let maximumMessages: Int = 10
  /// The metadata that a manifest sets. The rest belongs to the API server.
  private static let metadataKeys: [String] = ["name", "namespace", "labels", "annotations"]

  let pod: CoreV1.Pod
  /// Unknown fields, and the parts of the YAML text that are ignored.
  let warnings: [String]

  init(_ bytes: Data, path: String, nodeName: String) throws(KubeletSettingError) {
    let document = try DocumentFile.document(bytes, apiVersion: "v1", kind: "Pod")
    guard let resource = Catalogue.shared.resource(.pods) else {
      preconditionFailure("the catalogue has no pods")
    }
    var object = document.value
    let findings = FieldValidation.prune(&object, resource: resource)
    if let mismatch = findings.mismatch {
      throw KubeletSettingError("invalid pod: \(mismatch); correct the manifest")
    }
    var pod = try Self.bound(CoreV1.Pod(object), path: path, nodeName: nodeName)
    _ = PodProfiles.apply(to: &pod.json)
    Defaulting.apply(to: &pod.json, resource: resource)
    let errors = Validation.create(pod.json, resource: resource).prefix(Self.maximumMessages)
    guard errors.isEmpty else {
      let causes = errors.map { "\($0.field): \($0.body)" }.joined(separator: ", ")
      throw KubeletSettingError("invalid pod: \(causes); correct the manifest")
    }
    if let kind = pod.spec.referencedResource {
      throw KubeletSettingError(
        "a static pod may not reference \(kind); use literal values or a hostPath volume")
    }
    pod.status.phase = "Pending"
    pod.status.qosClass = QualityOfService.of(pod: pod.json)
    self.pod = pod
    let messages =
      document.warnings.map(\.description) + findings.messages.map { "\($0) (ignored)" }
    warnings = Array(messages.prefix(Self.maximumMessages))
  }

  /// Returns the pod with the name, UID, annotations and toleration of a static pod on a node.
  private static func bound(_ written: CoreV1.Pod, path: String, nodeName: String)
    throws(KubeletSettingError) -> CoreV1.Pod
  {
    guard !written.metadata.name.isEmpty else {
      throw KubeletSettingError("the pod has no name; set metadata.name")
    }
    var pod = CoreV1.Pod(["apiVersion": "v1", "kind": "Pod", "metadata": [:]])
    for key in metadataKeys { pod.json.set(written.metadata.json[key], at: "metadata", key) }
    pod.json["spec"] = written.json["spec"]
    // Hashed before defaulting, so that new defaults in an upgrade do not restart the pod.
    let digest = SHA256.hash(data: Data("\(nodeName)\0\(path)\0\(pod.json.text)".utf8))
    let uid = digest.prefix(16).map { String(format: "%02x", $0) }.joined()
    pod.metadata.uid = uid
    pod.metadata.name += "-\(nodeName.lowercased())"
    if pod.metadata.namespace.isEmpty { pod.metadata.namespace = "default" }
    pod.metadata.annotations["kubernetes.io/config.hash"] = uid
    pod.metadata.annotations["kubernetes.io/config.source"] = "file"
    pod.metadata.annotations["kubernetes.io/config.mirror"] = nil
    pod.spec.nodeName = nodeName
    let others = pod.spec.tolerations.filter {
      ($0.key, $0.operator, $0.value, $0.effect) != ("", "Exists", "", "NoExecute")
    }
    let tolerations = others.map(\.json) + [["operator": "Exists", "effect": "NoExecute"]]
    pod.json.set(.array(tolerations), at: "spec", "tolerations")
    return pod
  }
}
