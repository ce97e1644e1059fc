import JSONDocument
import KubernetesCore

/// What a CustomResourceDefinition that is established serves, as far as collecting goes. Pure.
struct ServedDefinition: Sendable, Equatable {
  static let definitions = GroupVersionResource(
    group: "apiextensions.k8s.io", resource: "customresourcedefinitions")

  var served: ServedResource
  var resource: GroupVersionResource { served.resource }
  var isNamespaced: Bool { served.isNamespaced }

  /// Nil where nothing is served.
  init?(_ object: JSONValue) {
    let definition = ApiextensionsV1.CustomResourceDefinition(object)
    let versions = definition.servedVersions
    guard let version = versions.first(where: { $0.storage == true }) ?? versions.first else {
      return nil
    }
    let names = definition.status.acceptedNames
    served = ServedResource(
      resource: GroupVersionResource(
        group: definition.spec.group, version: version.name, resource: names.plural),
      kind: names.kind, isNamespaced: definition.spec.scope == "Namespaced")
  }
}
