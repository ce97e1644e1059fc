import CEL
import JSONDocument
import KubernetesCore

/// One `jwt` entry of an AuthenticationConfiguration: validates claims and maps them to a user. Pure.
struct JWTAuthenticator: Sendable {
  /// The source of an issuer's keys.
  struct Issuer: Sendable, Hashable {
    var url: String
    var discoveryURL: String
    /// PEM; empty for the system's CAs.
    var certificateAuthority: String
  }

  enum Mapping: Sendable {
    case claim(String, prefix: String)
    case expression(ClaimExpression)
  }

  struct Rule: Sendable {
    var condition: ClaimExpression
    var message: String
  }

  /// The tolerance for an issuer's clock being ahead, as upstream. Expiry has none.
  private static let notBeforeLeewaySeconds: Double = 60

  var issuer: Issuer
  var audiences: [String]
  var requiredClaims: [(name: String, value: String)] = []
  var claimRules: [Rule] = []
  var username: Mapping?
  var groups: Mapping?
  var uid: Mapping?
  var extra: [(key: String, values: ClaimExpression)] = []
  var userRules: [Rule] = []

  /// - Parameter claims: Of a token of this issuer whose signature is verified.
  func user(claims: JSONValue, nowSeconds: Double) throws(JWTError) -> UserInfo {
    try checkRegisteredClaims(claims, nowSeconds: nowSeconds)
    let input = ClaimExpression.input(claims: claims)
    for (name, value) in requiredClaims where input[name] != .string(value) {
      throw JWTError("the claim \(name) must be \(GoFormat.quoted(value))")
    }
    try check(claimRules, input)
    var user = UserInfo(
      name: try name(input), uid: try string(uid, input), groups: try groupNames(input))
    if let id = input["jti"]?.stringValue, !id.isEmpty {
      user.extra["authentication.kubernetes.io/credential-id"] = ["JTI=\(id)"]
    }
    for (key, expression) in extra {
      let values = try expression.strings(input)
      if !values.isEmpty { user.extra[key] = values }
    }
    if !userRules.isEmpty {
      var object = user.reviewObject
      let defaults: [(String, JSONValue)] = [("uid", ""), ("groups", []), ("extra", [:])]
      for (field, empty) in defaults where object[field] == nil { object[field] = empty }
      try check(userRules, object)
    }
    let isClassified = user.groups.contains {
      $0 == "system:authenticated" || $0 == "system:unauthenticated"
    }
    if !isClassified, user.name != UserInfo.anonymous.name {
      user.groups.append("system:authenticated")
    }
    return user
  }

  private func checkRegisteredClaims(_ claims: JSONValue, nowSeconds: Double) throws(JWTError) {
    guard claims["aud"]?.stringOrStrings?.contains(where: audiences.containsExactly) == true else {
      throw JWTError("the audience \(JWTError.shown(claims["aud"])) is not one of \(audiences)")
    }
    guard let expiry = claims["exp"]?.doubleValue else {
      throw JWTError("the token has no numeric exp claim")
    }
    guard nowSeconds < expiry else { throw JWTError("the token has expired; log in again") }
    guard let notBefore = claims["nbf"], !notBefore.isNull else { return }
    guard let start = notBefore.doubleValue, start <= nowSeconds + Self.notBeforeLeewaySeconds
    else {
      throw JWTError("the token is not valid yet; check the clocks of the issuer and the server")
    }
  }

  private func check(_ rules: [Rule], _ input: JSONValue) throws(JWTError) {
    for rule in rules {
      if case .bool(true) = try rule.condition.evaluate(input) { continue }
      throw JWTError(
        "validation expression '\(rule.condition.text)' failed"
          + (rule.message.isEmpty ? "" : ": \(rule.message)"))
    }
  }

  private func name(_ claims: JSONValue) throws(JWTError) -> String {
    let name = try string(username, claims)
    guard !name.isEmpty else { throw JWTError("the username is empty") }
    guard case .claim(let claim, let prefix) = username else { return name }
    if claim == "email", let verified = claims["email_verified"], verified.boolValue != true {
      throw JWTError("the email address is not verified")
    }
    return prefix + name
  }

  /// Returns the mapped value without its prefix.
  private func string(_ mapping: Mapping?, _ claims: JSONValue) throws(JWTError) -> String {
    switch mapping {
    case nil: return ""
    case .expression(let expression): return try expression.string(claims)
    case .claim(let name, _):
      guard let value = claims[name]?.stringValue else {
        throw JWTError("the claim \(name) is missing or not a string")
      }
      return value
    }
  }

  private func groupNames(_ claims: JSONValue) throws(JWTError) -> [String] {
    switch groups {
    case nil: return []
    case .expression(let expression): return try expression.strings(claims)
    case .claim(let name, let prefix):
      if claims[name] == nil, claims.at("_claim_names", name) != nil {
        throw JWTError(
          "\(name) is a distributed claim, which is unsupported; have the issuer put the groups "
            + "into the token")
      }
      guard let names = (claims[name] ?? .null).stringOrStrings else {
        throw JWTError("the claim \(name) is not a string or a list of strings")
      }
      return names.map { prefix + $0 }
    }
  }
}
