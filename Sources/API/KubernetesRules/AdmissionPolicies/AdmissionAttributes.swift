import CEL
import JSONDocument
import KubernetesCore
import KubernetesSchema

/// What an admission policy sees of a write.
public struct AdmissionAttributes: Sendable {
  public enum Operation: String, Sendable, Hashable {
    case create = "CREATE"
    case update = "UPDATE"
    case delete = "DELETE"
    /// A stream into a pod, or a proxy: the object is its options.
    case connect = "CONNECT"
  }

  public var operation: Operation
  /// What the caller asked for, where that is another version of the same objects.
  public struct Requested: Sendable {
    public var resource: GroupVersionResource
    public var kind: TypeInfo.GroupVersionKind

    public init(resource: GroupVersionResource, kind: TypeInfo.GroupVersionKind) {
      self.resource = resource
      self.kind = kind
    }
  }

  public var resource: GroupVersionResource
  public var kind: TypeInfo.GroupVersionKind
  public var requested: Requested?
  /// Empty for the object itself.
  public var subresource: String
  /// Empty for what lies in no namespace. A Namespace lies in none.
  public var namespace: String
  public var name: String
  public var isDryRun: Bool
  /// How the caller wants it done, e.g. `CreateOptions`; null for a connection.
  public var options: JSONValue
  /// The caller, as reviews describe users.
  public var user: JSONValue
  /// `nil` for a deletion.
  public var object: JSONValue?
  /// `nil` for a creation.
  public var oldObject: JSONValue?
  /// The Namespace that the object lies in.
  public var namespaceObject: JSONValue?
  /// Says what the caller, or a service account, may do; nil where nobody knows.
  public var authorizer: (@Sendable (AccessQuestion) -> AccessAnswer)?

  public init(
    operation: Operation, resource: GroupVersionResource, kind: TypeInfo.GroupVersionKind,
    subresource: String = "", namespace: String, name: String, isDryRun: Bool = false,
    options: JSONValue = .null, user: JSONValue = [:], object: JSONValue?,
    oldObject: JSONValue? = nil,
    namespaceObject: JSONValue? = nil,
    authorizer: (@Sendable (AccessQuestion) -> AccessAnswer)? = nil
  ) {
    self.operation = operation
    self.resource = resource
    self.kind = kind
    self.subresource = subresource
    self.namespace = namespace
    self.name = name
    self.isDryRun = isDryRun
    self.options = options
    self.user = user
    self.object = object
    self.oldObject = oldObject
    self.namespaceObject = namespaceObject
    self.authorizer = authorizer
  }

  var isNamespace: Bool { resource.group.isEmpty && resource.resource == "namespaces" }

  /// The variable `authorizer` of expressions.
  var access: CELAccess? {
    authorizer.map { decide in
      CELAccess(
        decide: decide,
        request: AccessQuestion(
          about: resource, subresource: subresource, namespace: namespace, name: name))
    }
  }

  /// The variable `request` of expressions, and what a review says of a request. Texts that are empty are
  /// left out.
  var request: JSONValue {
    func describe(_ kind: TypeInfo.GroupVersionKind) -> JSONValue {
      [
        "group": .string(kind.group), "version": .string(kind.version), "kind": .string(kind.kind),
      ]
    }
    func describe(_ resource: GroupVersionResource) -> JSONValue {
      [
        "group": .string(resource.group), "version": .string(resource.version),
        "resource": .string(resource.resource),
      ]
    }
    var request: JSONObject = [
      "kind": describe(kind), "resource": describe(resource),
      "requestKind": describe(requested?.kind ?? kind),
      "requestResource": describe(requested?.resource ?? resource),
    ]
    for (key, text) in [
      ("subResource", subresource), ("requestSubResource", subresource), ("name", name),
      ("namespace", namespace),
    ] where !text.isEmpty {
      request[key] = .string(text)
    }
    request["operation"] = .string(operation.rawValue)
    request["userInfo"] = user
    request["dryRun"] = .bool(isDryRun)
    request["options"] = options
    return .object(request)
  }
}
