import JSONDocument
import KubernetesAPI

/// What a CustomResourceDefinition that is established serves, as far as collecting goes. Pure.
struct ServedDefinition: Sendable, Equatable {
  static let definitions = GroupVersionResource(
    group: "apiextensions.k8s.io", resource: "customresourcedefinitions")

  var served: ServedResource
  var resource: GroupVersionResource { served.resource }
  var isNamespaced: Bool { served.isNamespaced }

  /// Nil where nothing is served.
  init?(_ object: JSONValue) {
    let definition = CustomResourceDefinition(object)
    let versions = definition.servedVersions
    guard let version = versions.first(where: \.isStorage) ?? versions.first else { return nil }
    let names = definition.acceptedNames
    served = ServedResource(
      resource: GroupVersionResource(
        group: definition.group, version: version.name, resource: names.plural),
      kind: names.kind, isNamespaced: definition.isNamespaced)
  }
}
