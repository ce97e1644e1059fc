import JSONDocument
import KubernetesCore

extension Registry {
  /// Checks the permissions that a write to `resourceclaims/status` needs beyond that subresource.
  ///
  /// - `status.allocation` and `status.reservedFor` need the verb on `resourceclaims/binding` in
  ///   all namespaces.
  /// - A driver's `status.devices` entries need `arbitrary-node:VERB` on `resourceclaims/driver`
  ///   for the driver's name. `associated-node:VERB` suffices for a service account whose token is
  ///   bound to the allocated node.
  /// - An allocation with admin access needs the namespace's admin access label.
  ///
  /// - Parameter verb: `update` or `patch`.
  func claimStatusAuthorizationErrors(
    _ new: JSONValue, old: JSONValue, verb: String, _ user: UserInfo
  ) -> [FieldError] {
    let change = ClaimStatusChange(new: new, old: old)
    var errors: [FieldError] = []
    if let index = change.newAdminAccessIndex {
      errors += adminAccessErrors(
        namespace: old.meta.namespace,
        field: "status.allocation.devices.results[\(index)].adminAccess")
    }
    if change.changesBinding,
      let denial = claimDenial(user, verb: verb, subresource: "binding", namespace: "", name: "")
    {
      errors.append(
        .forbidden(
          "status.allocation",
          "changing status.allocation or status.reservedFor requires "
            + "resource=\"resourceclaims/binding\", verb=\"\(verb)\" permission: \(denial)"))
    }
    var verbs = ["arbitrary-node:\(verb)"]
    if let node = change.allocatedNode, Self.isServiceAccount(user, onNode: node) {
      verbs.insert("associated-node:\(verb)", at: 0)
    }
    for driver in change.changedDrivers {
      let denials = verbs.compactMap {
        claimDenial(
          user, verb: $0, subresource: "driver", namespace: old.meta.namespace, name: driver)
      }
      guard denials.count == verbs.count, let denial = denials.first else { continue }
      errors.append(
        .forbidden(
          "status.devices",
          "changing status.devices requires resource=\"resourceclaims/driver\", "
            + "verb=\"[\(verbs.joined(separator: " "))]\" permission: \(denial)"))
    }
    return errors
  }

  /// Returns the authorizer's message, or `nil` if it allows the request.
  private func claimDenial(
    _ user: UserInfo, verb: String, subresource: String, namespace: String, name: String
  ) -> String? {
    let claims = GroupVersionResource.resourceClaims
    let attributes = AccessAttributes(
      user: user, verb: verb, group: claims.group, resource: claims.resource,
      subresource: subresource, namespace: namespace, name: name)
    guard let decision = access?.decide(attributes), !decision.isAllowed else { return nil }
    return attributes.denial(decision.reason).message
  }

  private static func isServiceAccount(_ user: UserInfo, onNode node: String) -> Bool {
    ServiceAccountIdentity.account(ofUser: user.name) != nil
      && user.extra["authentication.kubernetes.io/node-name"] == [node]
  }
}
