import JSONDocument
import KubernetesCore

/// What the token says that the controller manager writes into a Secret of type
/// `kubernetes.io/service-account-token`, Taffrail's or upstream's. Pure.
///
/// Such a token names neither an audience nor an end. It is for this server, for as long as the Secret
/// holds it.
struct SecretHeldToken: Sendable {
  /// Who it says that it is from, whatever the issuer of other tokens is called.
  static let issuer = "kubernetes/serviceaccount"
  private static let prefix = "kubernetes.io/serviceaccount/"
  /// Upstream's cleaner sets this at Secrets whose token nobody has used for long.
  static let invalidSince = "kubernetes.io/legacy-token-invalid-since"

  let namespace: String
  let account: String
  let accountUID: String
  let secret: String

  /// The token that a Secret is to hold for an account.
  init(secret: JSONValue, account: JSONValue) {
    namespace = secret.meta.namespace
    self.account = account.meta.name
    accountUID = account.meta.uid
    self.secret = secret.meta.name
  }

  /// Nil for a token of another kind, and where something is missing or the subject is another one.
  init?(claims: JSONValue) {
    func claim(_ name: String) -> String {
      claims[Self.prefix + name]?.stringValue ?? ""
    }
    namespace = claim("namespace")
    account = claim("service-account.name")
    accountUID = claim("service-account.uid")
    secret = claim("secret.name")
    guard claims["iss"]?.stringValue == Self.issuer,
      ![namespace, account, accountUID, secret].contains(""),
      claims["sub"]?.stringValue == "system:serviceaccount:\(namespace):\(account)"
    else { return nil }
  }

  var claims: JSONValue {
    [
      "iss": .string(Self.issuer), Self.prefix + "namespace": .string(namespace),
      Self.prefix + "secret.name": .string(secret),
      Self.prefix + "service-account.name": .string(account),
      Self.prefix + "service-account.uid": .string(accountUID), "sub": .string(user.name),
    ]
  }

  /// Why the token is no longer good; nil while it is.
  ///
  /// - Parameters:
  ///   - secret: the Secret that the token names, as it is now; nil where it is gone.
  ///   - found: the account of that name, likewise.
  func reasonToRefuse(_ token: String, secret: JSONValue?, account found: JSONValue?) -> String? {
    guard let secret, !secret.meta.isBeingDeleted else { return "Token has been invalidated" }
    guard secret.at("data", "token")?.stringValue == Base64.encode(token.utf8) else {
      return "Token does not match server's copy"
    }
    guard let found else { return "serviceaccounts \(GoFormat.quoted(account)) not found" }
    if found.meta.isBeingDeleted {
      return "ServiceAccount \(namespace)/\(account) has been deleted"
    }
    if found.meta.uid != accountUID {
      return "ServiceAccount UID (\(found.meta.uid)) does not match claim (\(accountUID))"
    }
    let mark = secret.at("metadata", "labels", Self.invalidSince)?.stringValue ?? ""
    guard !mark.isEmpty else { return nil }
    return "the token in secret \(namespace)/\(self.secret) for service account "
      + "\(namespace)/\(account) has been marked invalid. Use tokens from the TokenRequest API or "
      + "manually created secret-based tokens, or remove the '\(Self.invalidSince)' label from the "
      + "secret to temporarily allow use of this token"
  }

  /// Whom it stands for. Nothing tells one such token from another.
  var user: UserInfo {
    ServiceAccountTokens.user(namespace: namespace, name: account, uid: accountUID, extra: [:])
  }
}
