import JSONDocument

/// The namespace and name that identify an object within its resource.
public struct ObjectKey: Hashable, Sendable, Comparable, CustomStringConvertible {
  /// Empty for cluster-scoped objects.
  public var namespace: String
  public var name: String

  public init(namespace: String, name: String) {
    self.namespace = namespace
    self.name = name
  }

  /// Reads an object's metadata.
  public init(_ object: JSONValue) {
    let metadata = object["metadata"]
    namespace = metadata?["namespace"]?.stringValue ?? ""
    name = metadata?["name"]?.stringValue ?? ""
  }

  public var description: String { namespace.isEmpty ? name : "\(namespace)/\(name)" }

  public static func < (left: Self, right: Self) -> Bool {
    (left.namespace, left.name) < (right.namespace, right.name)
  }
}

extension JSONValue {
  package var key: ObjectKey { ObjectKey(self) }
}
