import JSONDocument
import Keyspace
import KubernetesCore
import LogHistory

/// The object that a finding is about; without a name, all objects of a resource.
public struct Subject: Sendable, Hashable, Comparable, CustomStringConvertible {
  /// The storage name, such as `deployments.apps`.
  public var resource: String
  /// Empty for a cluster-scoped object, and for the objects of all namespaces.
  public var namespace: String
  public var name: String

  public init(resource: String, namespace: String, name: String) {
    self.resource = resource
    self.namespace = namespace
    self.name = name
  }

  public init(_ resource: GroupVersionResource, namespace: String = "", name: String = "") {
    self.init(resource: resource.description, namespace: namespace, name: name)
  }

  public init?(_ key: Key) {
    guard let reference = LogHistory.ObjectReference(key: key) else { return nil }
    self.init(
      resource: reference.resource, namespace: reference.namespace ?? "",
      name: reference.name ?? "")
  }

  /// A custom kind is named by its lower-case kind, as kubectl accepts it.
  package init(_ owner: OwnerReference, in namespace: String) {
    let builtIn = BuiltInResources.resource(apiVersion: owner.apiVersion, kind: owner.kind)
    let group = owner.apiVersion.split(separator: "/").dropLast().first ?? ""
    self.init(
      resource: builtIn?.groupResource ?? "\(owner.kind.lowercased()).\(group)",
      namespace: builtIn?.namespaced == false ? "" : namespace, name: owner.name)
  }

  /// The key of the object, or the prefix of the collection.
  package var key: Key {
    Key(namespace.isEmpty && name.isEmpty ? "\(resource)/" : "\(resource)/\(namespace)/\(name)")
  }

  /// The form that `taffrail log` accepts, such as `deployments/shop/web`.
  public var description: String {
    [String(resource.prefix { $0 != "." }), namespace, name].filter { !$0.isEmpty }
      .joined(separator: "/")
  }

  package var json: JSONValue {
    ["resource": .string(resource), "namespace": .string(namespace), "name": .string(name)]
  }

  package func isOne(of resources: GroupVersionResource...) -> Bool {
    // The prefix saves making most descriptions.
    resources.contains { resource.hasPrefix($0.resource) && $0.description == resource }
  }

  /// The objects of the same resource in the same namespace.
  package var collection: Subject { Subject(resource: resource, namespace: namespace, name: "") }

  /// Whether `subjects` has this one, or a collection that contains it.
  package func isCovered(by subjects: Set<Subject>) -> Bool {
    subjects.contains(self) || enclosing.contains(where: subjects.contains)
  }

  /// The larger collections that contain it.
  var enclosing: [Subject] {
    [collection, Subject(resource: resource, namespace: "", name: "")].filter { $0 != self }
  }

  public static func < (left: Subject, right: Subject) -> Bool {
    (left.resource, left.namespace, left.name) < (right.resource, right.namespace, right.name)
  }
}

extension BuiltInResources {
  static func resource(apiVersion: String, kind: String) -> ResourceInfo? {
    let parts = apiVersion.split(separator: "/").map(String.init)
    return resource(group: parts.count > 1 ? parts[0] : "", version: parts.last ?? "", kind: kind)
  }
}
