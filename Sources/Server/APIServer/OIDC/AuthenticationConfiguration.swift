import JSONDocument
import KubernetesCore
import Outbound

/// A validated and compiled AuthenticationConfiguration of `apiserver.config.k8s.io`.
struct AuthenticationConfiguration: Sendable {
  struct Anonymous: Sendable {
    var isEnabled: Bool
    /// Empty for all paths.
    var paths: Set<String> = []

    func allows(path: String) -> Bool {
      isEnabled && (paths.isEmpty || paths.containsExactly(path))
    }
  }

  private static let maximumIssuers: Int = 64

  var authenticators: [JWTAuthenticator] = []
  /// Nil leaves the decision to the server's own setting.
  var anonymous: Anonymous?
}

extension AuthenticationConfiguration {
  /// - Throws: Every violation of upstream's rules, by field path.
  init(parsing text: String, serviceAccountIssuers: [String], warn: (String) -> Void = { _ in })
    throws(ConfigurationFileError)
  {
    self = try ConfigurationNode.decode(
      text, kind: "AuthenticationConfiguration",
      apiVersions: ["apiserver.config.k8s.io/v1", "apiserver.config.k8s.io/v1beta1"],
      rejectsRepeatedKeys: true, warn: warn
    ) { root in
      root.fields("apiVersion", "kind", "jwt", "anonymous")
      let entries = root["jwt"].items
      guard entries.count <= Self.maximumIssuers else {
        root["jwt"].fail("must have at most \(Self.maximumIssuers) items")
        return AuthenticationConfiguration()
      }
      for field in ["url", "discoveryURL"] {
        ConfigurationNode.requireUnique(entries.map { $0["issuer"][field] })
      }
      return AuthenticationConfiguration(
        authenticators: entries.map {
          JWTAuthenticator($0, serviceAccountIssuers: serviceAccountIssuers)
        }, anonymous: Self.anonymous(root["anonymous"]))
    }
  }

  private static func anonymous(_ node: ConfigurationNode) -> Anonymous? {
    guard node.fields("enabled", "conditions").isSet else { return nil }
    let result = Anonymous(
      isEnabled: node["enabled"].bool ?? false,
      paths: Set(node["conditions"].items.map { $0.fields("path")["path"].string }))
    if !result.isEnabled, !result.paths.isEmpty {
      node["conditions"].fail("requires enabled: true")
    }
    return result
  }
}

extension JWTAuthenticator {
  fileprivate init(_ node: ConfigurationNode, serviceAccountIssuers: [String]) {
    node.fields("issuer", "claimValidationRules", "claimMappings", "userValidationRules")
    self.init(issuer: Issuer(node["issuer"]), audiences: Self.audiences(node["issuer"]))
    if serviceAccountIssuers.contains(issuer.url) {
      node["issuer"]["url"].fail("must differ from the issuer of service account tokens")
    }
    readClaimRules(node["claimValidationRules"].items)
    let mappings = node["claimMappings"].fields("username", "groups", "uid", "extra")
    username = Self.mapping(mappings["username"], isPrefixed: true, isRequired: true)
    groups = Self.mapping(mappings["groups"], isPrefixed: true)
    uid = Self.mapping(mappings["uid"], isPrefixed: false)
    readExtra(mappings["extra"].items)
    let rules = node["userValidationRules"].items
    ConfigurationNode.requireUnique(rules.map { $0["expression"] })
    userRules = rules.compactMap { Self.rule($0.fields("expression", "message"), over: .user) }
    if case .expression(let name) = username, name.selects(claim: "email"),
      !([name] + extra.map { $0.values } + claimRules.map(\.condition))
        .contains(where: { $0.selects(claim: "email_verified") })
    {
      mappings["username"]["expression"].fail(
        "uses claims.email, so this expression, a claim validation rule or an extra mapping must "
          + "use claims.email_verified")
    }
  }

  private static func audiences(_ issuer: ConfigurationNode) -> [String] {
    let items = issuer["audiences"].items
    let audiences = items.map(\.string)
    if audiences.isEmpty || audiences.contains("") {
      issuer["audiences"].fail("requires at least one audience, and none may be empty")
    }
    ConfigurationNode.requireUnique(items)
    let policy = issuer["audienceMatchPolicy"].string
    if policy != "MatchAny", audiences.count > 1 || !policy.isEmpty {
      issuer["audienceMatchPolicy"].fail("must be MatchAny; only a single audience may omit it")
    }
    return audiences
  }

  private mutating func readClaimRules(_ rules: [ConfigurationNode]) {
    for field in ["claim", "expression"] {
      ConfigurationNode.requireUnique(rules.map { $0[field] })
    }
    for node in rules {
      node.fields("claim", "requiredValue", "expression", "message")
      let (claim, value) = (node["claim"].string, node["requiredValue"].string)
      guard claim.isEmpty != node["expression"].string.isEmpty else {
        node.fail("requires either claim or expression")
        continue
      }
      if claim.isEmpty {
        if !value.isEmpty { node["requiredValue"].fail("may not be set with expression") }
        if let rule = Self.rule(node, over: .claims) { claimRules.append(rule) }
      } else {
        if !node["message"].string.isEmpty { node["message"].fail("may not be set with claim") }
        requiredClaims.append((claim, value))
      }
    }
  }

  private static func rule(_ node: ConfigurationNode, over variable: ClaimExpression.Variable)
    -> Rule?
  {
    if node["expression"].string.isEmpty { node["expression"].fail("is required") }
    return ClaimExpression(node["expression"], over: variable, isCondition: true).map {
      Rule(condition: $0, message: node["message"].string)
    }
  }

  private static func mapping(_ node: ConfigurationNode, isPrefixed: Bool, isRequired: Bool = false)
    -> Mapping?
  {
    _ =
      isPrefixed ? node.fields("claim", "prefix", "expression") : node.fields("claim", "expression")
    let (claim, prefix) = (node["claim"].string, node["prefix"])
    switch (claim.isEmpty, node["expression"].string.isEmpty) {
    case (true, true) where !isRequired: return nil
    case (true, true), (false, false):
      node.fail("requires either claim or expression")
      return nil
    case (false, true):
      if isPrefixed, !prefix.isSet { prefix.fail("is required with claim; \"\" adds no prefix") }
      return .claim(claim, prefix: prefix.string)
    case (true, false):
      if prefix.isSet { prefix.fail("may not be set with expression") }
      return ClaimExpression(node["expression"]).map { .expression($0) }
    }
  }

  private mutating func readExtra(_ mappings: [ConfigurationNode]) {
    ConfigurationNode.requireUnique(mappings.map { $0["key"] })
    for node in mappings {
      let key = node.fields("key", "valueExpression")["key"].string
      for error in NameRules.domainPrefixedPath(key) { node["key"].fail(error.problem) }
      if key != key.lowercased() { node["key"].fail("must be lowercase") }
      let domain = "." + key.prefix { $0 != "/" }
      if domain.hasSuffix(".k8s.io") || domain.hasSuffix(".kubernetes.io") {
        node["key"].fail("k8s.io, kubernetes.io and their subdomains are reserved")
      }
      if node["valueExpression"].string.isEmpty { node["valueExpression"].fail("is required") }
      if let values = ClaimExpression(node["valueExpression"]) { extra.append((key, values)) }
    }
  }
}

extension JWTAuthenticator.Issuer {
  fileprivate init(_ node: ConfigurationNode) {
    node.fields(
      "url", "discoveryURL", "certificateAuthority", "audiences", "audienceMatchPolicy",
      "egressSelectorType")
    self.init(
      url: node["url"].string, discoveryURL: node["discoveryURL"].string,
      certificateAuthority: node["certificateAuthority"].string)
    Self.check(url, node["url"])
    if discoveryURL.isEmpty {
      discoveryURL = Self.withoutTrailingSlashes(url) + "/.well-known/openid-configuration"
    } else {
      Self.check(discoveryURL, node["discoveryURL"])
      if Self.withoutTrailingSlashes(discoveryURL) == Self.withoutTrailingSlashes(url) {
        node["discoveryURL"].fail("must differ from url")
      }
    }
    if !certificateAuthority.isEmpty,
      (try? TLSClientContext(trust: .bundle(Array(certificateAuthority.utf8)))) == nil
    {
      node["certificateAuthority"].fail("must contain PEM certificates, not a path or base64")
    }
    if !node["egressSelectorType"].string.isEmpty {
      node["egressSelectorType"].fail("is unsupported; remove it to reach the issuer directly")
    }
  }

  private static func check(_ url: String, _ node: ConfigurationNode) {
    guard let address = WebAddress(parsing: url), address.scheme == "https",
      !address.hostname.isEmpty, address.user == nil, address.query.isEmpty, !url.contains("#")
    else { return node.fail("must be an https URL without credentials, query or fragment") }
  }

  private static func withoutTrailingSlashes(_ url: String) -> String {
    String(url.dropLast(url.reversed().prefix { $0 == "/" }.count))
  }
}
