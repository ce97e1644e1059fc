import JSONDocument
import KubernetesCore
import LogHistory

enum AuditLevel: String, Sendable, CaseIterable {
  case off = "None"
  case metadata = "Metadata"
  case request = "Request"
  case requestResponse = "RequestResponse"
}

enum AuditStage: String, Sendable, CaseIterable {
  case requestReceived = "RequestReceived"
  case responseStarted = "ResponseStarted"
  case responseComplete = "ResponseComplete"
  /// Valid in a policy, but never generated.
  case panic = "Panic"
}

/// An `audit.k8s.io/v1` Policy, in which the first matching rule decides. Pure.
struct AuditPolicy: Sendable {
  struct Decision: Sendable, Equatable {
    var level: AuditLevel
    var omittedStages: Set<AuditStage> = []
    var omitsManagedFields: Bool = false
  }

  fileprivate struct Resources: Sendable {
    var group: String
    var resources: [String]
    var names: [String]
  }

  /// An empty list matches every request.
  fileprivate struct Rule: Sendable {
    var decision: Decision
    var users: Set<ExactString> = []
    var groups: Set<ExactString> = []
    var verbs: [String] = []
    var resources: [Resources] = []
    var namespaces: [String] = []
    var paths: [String] = []
  }

  /// The policy without a file: every request, and no bodies.
  static let metadataOnly: AuditPolicy = AuditPolicy(rules: [
    Rule(decision: Decision(level: .metadata, omittedStages: [.requestReceived]))
  ])

  fileprivate var rules: [Rule]

  /// - Parameter user: The authenticated user, before impersonation; nil if authentication failed.
  func decision(for info: RequestInfo, user: UserInfo?) -> Decision {
    guard info.isResource, info.group == HistoryAPI.group else {
      return rules.first { $0.matches(info, user) }?.decision ?? Decision(level: .off)
    }
    // The history holds objects of every resource, so a rule that records reads of Secrets records
    // it too, and its responses are never recorded.
    let hasObjects = info.resource == "changes" || info.resource == "objects"
    // A `get` names its object by revision or key, in any namespace that the user may see.
    let scope = info.verb == "get" ? "" : info.namespace
    let rule = rules.first {
      $0.matches(info, user) || hasObjects && $0.recordsSecretReads(in: scope, by: user)
    }
    var decision = rule?.decision ?? Decision(level: .off)
    if decision.level == .requestResponse { decision.level = .request }
    return decision
  }
}

extension AuditPolicy {
  /// Unlike upstream, rejects unknown fields: a misspelled condition would match every request.
  init(parsing text: String, warn: (String) -> Void = { _ in }) throws(ConfigurationFileError) {
    rules = try ConfigurationNode.decode(
      text, kind: "Policy", apiVersions: ["audit.k8s.io/v1"], rejectsRepeatedKeys: false, warn: warn
    ) { root in
      root.fields("apiVersion", "kind", "metadata", "rules", "omitStages", "omitManagedFields")
      let defaults = Decision(
        level: .off, omittedStages: Self.stages(root),
        omitsManagedFields: root["omitManagedFields"].bool ?? false)
      let rules = root["rules"].items.map { Self.rule($0, defaults: defaults) }
      if rules.isEmpty { root["rules"].fail("requires at least one rule") }
      return rules
    }
  }

  private static func stages(_ node: ConfigurationNode) -> Set<AuditStage> {
    Set(node["omitStages"].items.compactMap { $0.choice(of: AuditStage.self) })
  }

  private static func rule(_ node: ConfigurationNode, defaults: Decision) -> Rule {
    node.fields(
      "level", "users", "userGroups", "verbs", "resources", "namespaces", "nonResourceURLs",
      "omitStages", "omitManagedFields")
    let rule = Rule(
      decision: Decision(
        level: node["level"].choice(of: AuditLevel.self) ?? .off,
        omittedStages: defaults.omittedStages.union(stages(node)),
        omitsManagedFields: node["omitManagedFields"].bool ?? defaults.omitsManagedFields),
      users: Set(node["users"].strings.map { ExactString($0) }),
      groups: Set(node["userGroups"].strings.map { ExactString($0) }),
      verbs: node["verbs"].strings, resources: node["resources"].items.map(resources),
      namespaces: node["namespaces"].strings, paths: node["nonResourceURLs"].strings)
    for path in rule.paths
    where path != "*" && (!path.hasPrefix("/") || path.dropLast().contains("*")) {
      node["nonResourceURLs"].fail(
        "\(GoFormat.quoted(path)) must begin with / and may have * only at its end")
    }
    if !rule.paths.isEmpty, !rule.resources.isEmpty || !rule.namespaces.isEmpty {
      node["nonResourceURLs"].fail("may not be set with resources or namespaces; use two rules")
    }
    return rule
  }

  private static func resources(_ node: ConfigurationNode) -> Resources {
    node.fields("group", "resources", "resourceNames")
    let result = Resources(
      group: node["group"].string, resources: node["resources"].strings,
      names: node["resourceNames"].strings)
    if !result.group.isEmpty, result.group != "*", !NameRules.dns1123Subdomain(result.group).isEmpty
    {
      node["group"].fail("must be an API group without a version, \"\" or \"*\"")
    }
    if !result.names.isEmpty, result.resources.isEmpty {
      node["resourceNames"].fail("requires resources")
    }
    return result
  }
}

extension AuditPolicy.Rule {
  fileprivate func matches(_ info: RequestInfo, _ user: UserInfo?) -> Bool {
    guard matches(user), verbs.isEmpty || verbs.containsExactly(info.verb) else { return false }
    if !namespaces.isEmpty || !resources.isEmpty {
      return info.isResource && (namespaces.isEmpty || namespaces.containsExactly(info.namespace))
        && (resources.isEmpty || resources.contains { $0.matches(info) })
    }
    if paths.isEmpty { return true }
    return !info.isResource
      && paths.contains {
        $0.hasSuffix("*")
          ? info.path.utf8.starts(with: $0.utf8.dropLast()) : $0.isExactly(info.path)
      }
  }

  private func matches(_ user: UserInfo?) -> Bool {
    (users.isEmpty || user.map { users.contains(ExactString($0.name)) } == true)
      && (groups.isEmpty || user?.groups.contains { groups.contains(ExactString($0)) } == true)
  }

  /// Whether the rule records a read of at least one Secret in a namespace, or in any if it is empty.
  fileprivate func recordsSecretReads(in namespace: String, by user: UserInfo?) -> Bool {
    decision.level != .off && paths.isEmpty && matches(user)
      && (verbs.isEmpty || ["get", "list", "watch"].contains(where: verbs.contains))
      && (namespaces.isEmpty || namespace.isEmpty || namespaces.containsExactly(namespace))
      && (resources.isEmpty || resources.contains(where: \.includesSecrets))
  }
}

extension AuditPolicy.Resources {
  fileprivate var includesSecrets: Bool {
    (group.isEmpty || group == "*")
      && (resources.isEmpty || ["*", "secrets", "secrets/*"].contains(where: resources.contains))
  }

  fileprivate func matches(_ info: RequestInfo) -> Bool {
    guard group == "*" || group.isExactly(info.group) else { return false }
    if resources.isEmpty { return true }
    let name = info.name.isEmpty ? info.listedName : info.name
    guard names.isEmpty || names.containsExactly(name) else { return false }
    let own =
      info.subresource.isEmpty
      ? [info.resource] : ["\(info.resource)/\(info.subresource)", "*/\(info.subresource)"]
    let anyPart = "\(info.resource)/*"
    return resources.contains { $0 == "*" || $0.isExactly(anyPart) || own.containsExactly($0) }
  }
}
