import KubernetesCore

/// The user names of service accounts.
package enum ServiceAccountIdentity {
  /// Parses `system:serviceaccount:NAMESPACE:NAME`; `nil` for any other user name.
  package static func account(ofUser user: String) -> (namespace: String, name: String)? {
    let parts = user.split(separator: ":", omittingEmptySubsequences: false)
    guard parts.count == 4, parts[0] == "system", parts[1] == "serviceaccount",
      NameRules.dns1123Label(String(parts[2])).isEmpty,
      NameRules.dns1123Subdomain(String(parts[3])).isEmpty
    else { return nil }
    return (String(parts[2]), String(parts[3]))
  }
}
