import JSONDocument
import KubernetesCore

final class SecretStrategy: ResourceStrategy {
  let traits: ResourceTraits = .restrictsHistory

  func warnings(for secret: JSONValue, old: JSONValue?) -> [String] {
    guard secret["type"] == "kubernetes.io/tls" else { return [] }
    func text(_ key: String) -> String {
      let bytes = Base64.decode(secret.at("data", key)?.stringValue ?? "") ?? []
      return String(decoding: bytes, as: UTF8.self)
    }
    let warning = KeyPairCheck.problem(certificate: text("tls.crt"), key: text("tls.key"))
    return warning.map { [$0] } ?? []
  }
}

final class ServiceAccountStrategy: ResourceStrategy {
  let subresources: [String: Subresource] = ["token": Subresource(handler: .token)]

  func prepareForCreate(_ account: inout JSONValue, _ context: RequestContext) {
    Self.trimSecretReferences(of: &account)
  }

  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    Self.trimSecretReferences(of: &new)
  }

  func restoreSentFields(
    in account: inout JSONValue, from sent: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    account["secrets"] = sent["secrets"]
  }

  func warnings(for account: JSONValue, old: JSONValue?) -> [String] {
    let key = "kubernetes.io/enforce-mountable-secrets"
    guard account.meta.annotations[key] != nil, old?.meta.annotations[key] == nil else { return [] }
    return [
      "metadata.annotations[\(key)]: deprecated in v1.32+; prefer separate namespaces to isolate "
        + "access to mounted secrets"
    ]
  }

  /// Keeps only the names in `secrets`, which refer to the account's own namespace.
  static func trimSecretReferences(of account: inout JSONValue) {
    guard let secrets = account["secrets"]?.arrayValue else { return }
    account["secrets"] = .array(
      secrets.map { secret in secret["name"].map { ["name": $0] } ?? [:] })
  }
}
