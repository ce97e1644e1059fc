import JSONDocument
import KubernetesCore

/// The strategy of Roles and ClusterRoles.
final class RoleStrategy: ResourceStrategy {
  let traits: ResourceTraits = .createsOnUpdate
  let nullableLists: [[String]] = [["rules"]]

  /// Requires the `escalate` verb, or every permission in the role.
  func authorize(_ role: JSONValue, _ write: WriteRequest) throws(APIStatus) {
    guard let check = EscalationCheck(role, write),
      // A POST has no name in its URL, so a rule with `resourceNames` does not cover it.
      !check.allows("escalate", write.info.resource, name: write.requestName)
    else { return }
    try check.requireHeld(PolicyRule.rules(of: role))
    // The rules that an aggregated role will collect are unknown.
    let isAggregated = [role, write.old].contains {
      $0?.at("aggregationRule", "clusterRoleSelectors")?.arrayValue?.isEmpty == false
    }
    guard isAggregated, !check.missing(PolicyRule.everything).isEmpty else { return }
    throw .forbidden(
      write.info.gvr, name: role.meta.name,
      "must have cluster-admin privileges to use the aggregationRule")
  }
}

/// The strategy of RoleBindings and ClusterRoleBindings.
final class RoleBindingStrategy: ResourceStrategy {
  let traits: ResourceTraits = .createsOnUpdate

  /// Requires the `bind` verb on the role, or every permission in it.
  func authorize(_ binding: JSONValue, _ write: WriteRequest) throws(APIStatus) {
    guard let check = EscalationCheck(binding, write) else { return }
    let role = RoleReference(binding: binding)
    let resource = role.kind == "ClusterRole" ? "clusterroles" : "roles"
    if check.allows("bind", resource, name: role.name) { return }
    // kube-apiserver names the binding's resource, although the role is missing.
    guard let rules = check.authorizer.rules(of: role) else {
      throw .notFound(write.info.gvr, name: role.name)
    }
    try check.requireHeld(rules)
  }
}

/// The privilege escalation check for one write of a role or binding.
private struct EscalationCheck {
  let authorizer: any RequestAuthorizer
  private let user: UserInfo
  private let resource: GroupVersionResource
  private let namespace: String
  private let name: String

  /// Returns `nil` if the write is exempt.
  init?(_ object: JSONValue, _ write: WriteRequest) {
    guard let authorizer = write.registry.access, !write.context.user.isMaster else { return nil }
    // The garbage collector updates objects that it could not have created.
    if let old = write.old, Self.withoutOwnership(object) == Self.withoutOwnership(old) {
      return nil
    }
    self.authorizer = authorizer
    user = write.context.user
    resource = write.info.gvr
    namespace = write.info.namespaced ? object.meta.namespace : ""
    name = object.meta.name
  }

  func allows(_ verb: String, _ target: String, name: String) -> Bool {
    authorizer.allows(
      AccessAttributes(
        user: user, verb: verb, group: resource.group, resource: target, namespace: namespace,
        name: name))
  }

  /// Returns the permissions in `rules` that the user does not hold.
  func missing(_ rules: [PolicyRule]) -> [PolicyRule] {
    RuleCoverage.missing(rules, from: authorizer.rules(for: user, namespace: namespace))
  }

  /// - Throws: 403 unless the user holds every permission in `rules`.
  func requireHeld(_ rules: [PolicyRule]) throws(APIStatus) {
    let missing = missing(rules)
    guard !missing.isEmpty else { return }
    throw .forbidden(resource, name: name, RuleCoverage.refusal(missing, user: user))
  }

  private static func withoutOwnership(_ object: JSONValue) -> JSONValue {
    var object = object
    for field in ["finalizers", "ownerReferences", "managedFields", "resourceVersion"] {
      object.set(nil, at: "metadata", field)
    }
    return object
  }
}
