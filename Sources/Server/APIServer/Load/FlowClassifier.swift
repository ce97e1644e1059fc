import JSONDocument
import KubernetesCore
import KubernetesRules

/// Finds the flow schema that a request falls under, and with it its priority level and its flow
/// (KEP-1040). Pure.
struct FlowClassifier: Sendable {
  struct Schema: Sendable {
    fileprivate enum Distinguisher { case none, byUser, byNamespace }

    let name: String
    let uid: String
    /// The priority level's name.
    let level: String
    fileprivate let precedence: Int64
    fileprivate let distinguisher: Distinguisher
    fileprivate let rules: [FlowRule]

    init(_ object: JSONValue) {
      let spec = object["spec"] ?? [:]
      name = object.meta.name
      uid = object.meta.uid
      level = spec.at("priorityLevelConfiguration", "name")?.stringValue ?? ""
      precedence = spec["matchingPrecedence"]?.intValue ?? 1_000
      distinguisher =
        switch spec.at("distinguisherMethod", "type")?.stringValue {
        case "ByUser": .byUser
        case "ByNamespace": .byNamespace
        default: .none
        }
      rules = (spec["rules"]?.arrayValue ?? []).map(FlowRule.init)
    }

    /// Which of the schema's flows a request belongs to; they share the level fairly.
    func flow(of info: RequestInfo, _ user: UserInfo) -> String {
      switch distinguisher {
      case .none: name
      case .byUser: "\(name)/\(user.name)"
      case .byNamespace: "\(name)/\(info.namespace)"
      }
    }
  }

  /// In the order in which they are tried.
  private var schemas: [Schema] = []
  private var levels: Set<String>

  /// - Parameter levels: the names of those that there are; schemas of others are left out.
  init(schemas: [JSONValue], levels: Set<String>) {
    self.levels = levels
    for schema in schemas { setSchema(schema.meta.name, to: schema) }
  }

  /// Replaces the schema of this name; `nil` removes it.
  mutating func setSchema(_ name: String, to object: JSONValue?) {
    if let index = schemas.firstIndex(where: { $0.name == name }) { schemas.remove(at: index) }
    guard let new = object.map(Schema.init) else { return }
    let index = schemas.firstIndex { (new.precedence, new.name) < ($0.precedence, $0.name) }
    schemas.insert(new, at: index ?? schemas.endIndex)
  }

  mutating func setLevel(_ name: String, exists: Bool) {
    if exists { levels.insert(name) } else { levels.remove(name) }
  }

  /// Nil where no schema takes the request, which the mandatory ones don't let happen.
  func schema(of info: RequestInfo, _ user: UserInfo) -> Schema? {
    let resource =
      info.subresource.isEmpty ? info.resource : "\(info.resource)/\(info.subresource)"
    return schemas.first { schema in
      schema.rules.contains { $0.matches(info, resource: resource, user) }
        && levels.contains(schema.level)
    }
  }
}

/// One of a flow schema's rules: for whom, and for what.
private struct FlowRule: Sendable {
  enum Subject: Sendable {
    case user(String)
    case group(String)
    /// The beginning of the names of all accounts of a namespace.
    case accounts(prefix: String)

    init?(_ object: JSONValue) {
      func name(_ field: String) -> String { object.at(field, "name")?.stringValue ?? "" }
      switch object["kind"]?.stringValue {
      case "User": self = .user(name("user"))
      case "Group": self = .group(name("group"))
      case "ServiceAccount":
        let namespace = object.at("serviceAccount", "namespace")?.stringValue ?? ""
        let prefix = "system:serviceaccount:\(namespace):"
        let account = name("serviceAccount")
        self = account == "*" ? .accounts(prefix: prefix) : .user(prefix + account)
      default: return nil
      }
    }

    func matches(_ user: UserInfo) -> Bool {
      switch self {
      case .user(let name): name == "*" || name.isExactly(user.name)
      case .group(let name): name == "*" || user.groups.containsExactly(name)
      case .accounts(let prefix): user.name.hasExactPrefix(prefix)
      }
    }
  }

  private struct ResourceRule: Sendable {
    var verbs, groups, resources, namespaces: [String]
    var isClusterWide: Bool

    init(_ object: JSONValue) {
      verbs = object.texts("verbs")
      groups = object.texts("apiGroups")
      resources = object.texts("resources")
      namespaces = object.texts("namespaces")
      isClusterWide = object["clusterScope"]?.boolValue ?? false
    }

    func matches(_ info: RequestInfo, resource: String) -> Bool {
      FlowRule.holds(verbs, info.verb) && FlowRule.holds(groups, info.group)
        && FlowRule.holds(resources, resource)
        && (info.namespace.isEmpty ? isClusterWide : FlowRule.holds(namespaces, info.namespace))
    }
  }

  private struct PathRule: Sendable {
    var verbs, paths: [String]

    init(_ object: JSONValue) {
      verbs = object.texts("verbs")
      paths = object.texts("nonResourceURLs")
    }

    func matches(_ info: RequestInfo) -> Bool {
      FlowRule.holds(verbs, info.verb)
        && paths.contains { PolicyRule.path($0, matches: info.path) }
    }
  }

  private let subjects: [Subject]
  private let resources: [ResourceRule]
  private let paths: [PathRule]

  init(_ object: JSONValue) {
    subjects = (object["subjects"]?.arrayValue ?? []).compactMap(Subject.init)
    resources = (object["resourceRules"]?.arrayValue ?? []).map(ResourceRule.init)
    paths = (object["nonResourceRules"]?.arrayValue ?? []).map(PathRule.init)
  }

  private static func holds(_ values: [String], _ value: String) -> Bool {
    values.contains { $0 == "*" || $0 == value }
  }

  func matches(_ info: RequestInfo, resource: String, _ user: UserInfo) -> Bool {
    subjects.contains { $0.matches(user) }
      && (info.isResource
        ? resources.contains { $0.matches(info, resource: resource) }
        : paths.contains { $0.matches(info) })
  }
}
