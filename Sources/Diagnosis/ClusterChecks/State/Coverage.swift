import KubernetesCore

/// The collections that were listed for a state. Only within them is an absent object missing.
public struct Coverage: Sendable, Hashable {
  private static let clusterScoped: Set<String> = Set(
    BuiltInResources.all.filter { !$0.namespaced && $0.verbs.contains("watch") }
      .map(\.storageGVR.description))

  /// The namespaces that were read; empty if the whole cluster was.
  package let namespaces: Set<String>
  /// The storage names of the resources that could not be listed throughout that scope.
  package private(set) var withheld: Set<String>
  /// The withheld resources of each namespace whose own permissions are known.
  private var withheldByNamespace: [String: Set<String>] = [:]

  /// - Parameter withheld: Storage names, such as `nodes` or `deployments.apps`.
  public init(withheld: some Sequence<String> = [String](), namespace: String? = nil) {
    self.init(withheld: withheld, namespaces: namespace.map { [$0] } ?? [])
  }

  package init(withheld: some Sequence<String>, namespaces: [String]) {
    self.withheld = Set(withheld)
    self.namespaces = Set(namespaces)
  }

  /// The namespace that was read, if it is the only one.
  package var namespace: String? { namespaces.count == 1 ? namespaces.first : nil }
  package var isClusterWide: Bool { namespaces.isEmpty }

  /// The resources that were not listed throughout the scope, with those outside it, sorted.
  package var unreadable: [String] {
    withheld.union(isClusterWide ? [] : Self.clusterScoped).sorted()
  }

  /// Whether the permissions of a single namespace could add to this record.
  package func awaitsPermissions(in name: String) -> Bool {
    guard !name.isEmpty, withheldByNamespace[name] == nil else { return false }
    return namespace.map { $0 != name } ?? !withheld.isSubset(of: Self.clusterScoped)
  }

  /// Records that all other resources were listed in a namespace.
  package mutating func set(withheld resources: some Sequence<String>, in namespace: String) {
    withheldByNamespace[namespace] = Set(resources)
  }

  /// Records that objects of a resource were left out, in any namespace.
  package mutating func withhold(_ resource: String) {
    withheld.insert(resource)
    withheldByNamespace = withheldByNamespace.mapValues { $0.union([resource]) }
  }

  /// Whether all objects of a collection were listed.
  package func includes(_ collection: Subject) -> Bool {
    let (resource, name) = (collection.resource, collection.namespace)
    guard !name.isEmpty, !Self.clusterScoped.contains(resource) else {
      return isClusterWide && !withheld.contains(resource)
    }
    if let own = withheldByNamespace[name] { return !own.contains(resource) }
    return (isClusterWide || namespaces.contains(name)) && !withheld.contains(resource)
  }

  /// Whether a resource was listed in at least one namespace.
  package func includesSome(of resource: String) -> Bool {
    (scopes + withheldByNamespace.keys).contains {
      includes(Subject(resource: resource, namespace: $0, name: ""))
    }
  }

  /// Whether a resource was listed in a namespace or, for nil, in all that were read.
  package func includes(_ resource: String, throughout namespace: String?) -> Bool {
    (namespace.map { [$0] } ?? scopes).allSatisfy {
      includes(Subject(resource: resource, namespace: $0, name: ""))
    }
  }

  private var scopes: [String] { isClusterWide ? [""] : Array(namespaces) }
}
