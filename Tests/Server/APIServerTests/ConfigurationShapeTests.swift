import Testing

@testable import APIServer

/// The forms of YAML in the audit policy and the authentication configuration.
struct ConfigurationShapeTests {
  private static let policy: String = "apiVersion: audit.k8s.io/v1\nkind: Policy\n"
  private static let authentication: String =
    "apiVersion: apiserver.config.k8s.io/v1\nkind: AuthenticationConfiguration\n"

  @Test(arguments: [
    ("rules: [{level: None}, {level: Request}]\n---\n", ""),
    ("rules: [&a {level: None, verbs: [get]}, {<<: *a, level: Request}]", ""),
    ("rules: []\nrules: [{level: None}, {level: Request}]", "line 4: duplicate key"),
    ("rules: [{level: None}, {level: Request}]\n---\nrules: []", "line 5: the text after"),
  ])
  func auditPolicies(text: String, warning: String) throws {
    var warnings: [String] = []
    // A policy without rules is an error, so success shows which list was read.
    _ = try AuditPolicy(parsing: Self.policy + text) { warnings.append($0) }
    #expect(warnings.map { $0.hasPrefix(warning) } == (warning.isEmpty ? [] : [true]))
  }

  @Test(arguments: [
    ("anonymous: {enabled: yes}\n...\n", ""),
    ("anonymous: {<<: {enabled: false}, enabled: true}", ""),
    ("anonymous: {enabled: true}\n---\njwt: []", "line 5: the text after"),
  ])
  func authenticationConfigurations(text: String, warning: String) throws {
    var warnings: [String] = []
    let configuration = try AuthenticationConfiguration(
      parsing: Self.authentication + text, serviceAccountIssuers: []
    ) { warnings.append($0) }
    #expect(configuration.anonymous?.isEnabled == true)
    #expect(warnings.map { $0.hasPrefix(warning) } == (warning.isEmpty ? [] : [true]))
  }

  @Test func aRepeatedKeyInTheAuthenticationConfigurationIsAnError() {
    let error = #expect(throws: ConfigurationFileError.self) {
      try AuthenticationConfiguration(
        parsing: Self.authentication + "jwt: []\njwt: []", serviceAccountIssuers: [])
    }
    #expect(error?.description.hasPrefix(#"line 4: duplicate key "jwt""#) == true)
  }
}
