import JSONDocument

/// One API request of a growth scenario.
enum GrowthStep: Sendable {
  /// Creates an object, which is deleted again if it belongs to the measured work.
  case create(collection: String, name: String, body: String)
  /// Waits until a controller has made the response to a GET meet a condition.
  case expect(path: String, condition: @Sendable (JSONValue) -> Bool)
  /// Sends a POST that stores nothing; its response must meet a condition.
  case review(path: String, body: String, condition: @Sendable (JSONValue) -> Bool)
  /// Sends a JSON merge patch.
  case patch(path: String, body: String)
  /// Reads a document without parsing it.
  case fetch(path: String, accept: String = "application/json")
}

/// A kind of object in one namespace, which builds the steps for its objects.
struct GrowthKind: Sendable {
  let apiVersion: String
  let kind: String
  let resource: String
  /// `nil` for a cluster-scoped kind.
  private(set) var namespace: String?

  init(_ apiVersion: String, _ kind: String, _ resource: String, namespace: String? = "default") {
    self.apiVersion = apiVersion
    self.kind = kind
    self.resource = resource
    self.namespace = namespace
  }

  var collection: String {
    (apiVersion == "v1" ? "/api/" : "/apis/") + apiVersion
      + (namespace.map { "/namespaces/\($0)" } ?? "") + "/" + resource
  }

  func inNamespace(_ namespace: String) -> GrowthKind {
    var kind = self
    kind.namespace = namespace
    return kind
  }

  /// - Parameters:
  ///   - fields: JSON members of the object, without braces.
  ///   - metadata: Further JSON members of its metadata.
  func create(_ name: String, _ fields: String = "", metadata: String = "") -> GrowthStep {
    func following(_ members: String) -> String { members.isEmpty ? "" : ", " + members }
    return .create(
      collection: collection, name: name,
      body: """
        {"apiVersion": "\(apiVersion)", "kind": "\(kind)",
         "metadata": {"name": "\(name)"\(following(metadata))}\(following(fields))}
        """)
  }

  /// Expects the object to exist and to meet a condition.
  func expect(_ name: String, _ condition: @escaping @Sendable (JSONValue) -> Bool = { _ in true })
    -> GrowthStep
  {
    .expect(path: collection + "/" + name, condition: condition)
  }

  /// Expects a field of the object's status to have a value; with `nil`, any value.
  func expect(_ name: String, status field: String, _ value: JSONValue? = nil) -> GrowthStep {
    expect(name) { object in object.at("status", field).map { value == nil || $0 == value } ?? false
    }
  }

  func expect(_ name: String, condition type: String, _ status: String = "True") -> GrowthStep {
    expect(name) { object in
      (object.at("status", "conditions")?.arrayValue ?? []).contains {
        $0["type"]?.stringValue == type && $0["status"]?.stringValue == status
      }
    }
  }
}

/// The kinds that scenarios of several areas use.
extension GrowthKind {
  static let namespaces: Self = Self("v1", "Namespace", "namespaces", namespace: nil)
  static let serviceAccounts: Self = Self("v1", "ServiceAccount", "serviceaccounts")
  static let configMaps: Self = Self("v1", "ConfigMap", "configmaps")
  static let secrets: Self = Self("v1", "Secret", "secrets")
  static let pods: Self = Self("v1", "Pod", "pods")
  static let clusterRoles: Self = Self(
    "rbac.authorization.k8s.io/v1", "ClusterRole", "clusterroles", namespace: nil)
  static let clusterRoleBindings: Self = Self(
    "rbac.authorization.k8s.io/v1", "ClusterRoleBinding", "clusterrolebindings", namespace: nil)
}
