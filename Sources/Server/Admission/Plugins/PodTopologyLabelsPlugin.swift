import APIRegistry
import JSONDocument
import Keyspace
import KubernetesCore

/// Copies a node's zone and region labels to a pod that is bound to it (KEP-4742).
final class PodTopologyLabelsPlugin: MutatingAdmission {
  let name: String = "PodTopologyLabels"

  private static let labels: [String] = [
    "topology.kubernetes.io/region", "topology.kubernetes.io/zone",
  ]

  func mutates(_ target: AdmissionTarget) -> Bool {
    target.matches(.create, "pods") || target.matches(.create, "pods", "binding")
  }

  /// Labels a pod, or a Binding, whose labels the registry copies to the pod.
  func mutate(_ object: inout JSONValue, _ request: AdmissionRequest) throws(APIStatus) {
    let isBinding = !request.subresource.isEmpty
    guard !isBinding || object.at("target", "kind") == "Node" else { return }
    let node = isBinding ? object.at("target", "name") : object.at("spec", "nodeName")
    guard let name = node?.stringValue, !name.isEmpty else { return }
    let key = Key(resource: "nodes", group: "", namespace: "", name: name)
    guard let entry = request.cluster.entry(key) else { return }
    let labels = try ObjectCodec.parse(entry.value, key: key).at("metadata", "labels")
    for label in Self.labels {
      if let value = labels?[label] { object.set(value, at: "metadata", "labels", label) }
    }
  }
}
