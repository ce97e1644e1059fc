import KubernetesCore
import KubernetesSchema

/// The storage keys and URLs of a CRD, which never overlap those of another resource.
///
/// An object's key begins with `plural.group/`. A plural has no dot and a CRD's name is
/// `plural.group`, so two CRDs never share a prefix. A CRD's group has a dot, so its prefix is none
/// of the core group's or the server's internal ones. That leaves the built-in resources of groups
/// such as `networking.k8s.io`; a CRD with the name of one is stored under `plural:custom.group/`.
extension CustomResourceDefinition {
  /// The stored built-in resources by `plural.group`.
  private static let storedBuiltIns: [String: ResourceInfo] = Dictionary(
    Catalogue.shared.resources
      .filter { $0.gvr == $0.storageGVR && $0.verbs.contains("watch") }
      .map { ($0.groupResource, $0) },
    uniquingKeysWith: { first, _ in first })

  /// Returns the built-in resource whose key prefix equals a CRD's name, if there is one.
  public static func storedBuiltIn(named name: String) -> ResourceInfo? {
    storedBuiltIns[name]
  }

  /// The location of the CRD's objects in the store.
  ///
  /// It depends on the immutable `spec.names.plural`, never on `status.acceptedNames`, which a
  /// client can write through the status subresource.
  public var storageGVR: GroupVersionResource {
    let collides = Self.storedBuiltIn(named: "\(names.plural).\(group)") != nil
    return GroupVersionResource(
      group: group, version: storageVersion,
      resource: collides ? "\(names.plural):custom" : names.plural)
  }
}
