import JSONDocument
import KubernetesCore

/// The authorizer that strategies and admission plugins consult for checks beyond the request's verb.
package protocol RequestAuthorizer: AnyObject, Sendable {
  func allows(_ access: AccessAttributes) -> Bool

  /// As `allows`, with the reason.
  func decide(_ access: AccessAttributes) -> AccessDecision

  /// Returns the RBAC rules that a user holds in a namespace, or cluster-wide for the empty name.
  func rules(for user: UserInfo, namespace: String) -> [PolicyRule]

  /// Returns the rules of a role; `nil` if it does not exist.
  func rules(of role: RoleReference) -> [PolicyRule]?
}

/// The identity of a Role or ClusterRole.
package struct RoleReference: Sendable, Hashable {
  /// `Role` or `ClusterRole`.
  package var kind: String
  /// Empty for a ClusterRole.
  package var namespace: String
  package var name: String

  package init(kind: String, namespace: String, name: String) {
    self.kind = kind
    self.namespace = namespace
    self.name = name
  }

  /// Reads the `roleRef` of a binding.
  package init(binding: JSONValue) {
    let kind = binding.at("roleRef", "kind")?.stringValue ?? ""
    self.init(
      kind: kind, namespace: kind == "ClusterRole" ? "" : binding.meta.namespace,
      name: binding.at("roleRef", "name")?.stringValue ?? "")
  }

  /// The message for a binding whose role does not exist.
  package var missing: String {
    "\(kind.lowercased()).rbac.authorization.k8s.io \"\(name)\" not found"
  }
}
