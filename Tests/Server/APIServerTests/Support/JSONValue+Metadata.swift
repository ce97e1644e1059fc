import JSONDocument
import KubernetesCore

/// Shorthands for the metadata view in assertions.
extension JSONValue {
  var metadata: JSONValue { meta.json }
  var name: String { meta.name }
  var namespace: String { meta.namespace }
  var uid: String { meta.uid }
  var resourceVersion: String { meta.resourceVersion }
  var finalizers: [String] { meta.finalizers }
  var isBeingDeleted: Bool { meta.isBeingDeleted }
  var labels: [String: String] { meta.labels.dictionary }
  var annotations: [String: String] { meta.annotations.dictionary }
}
