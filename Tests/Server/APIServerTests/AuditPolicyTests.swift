import Foundation
import JSONDocument
import KubernetesCore
import KubernetesSchema
import LogHistory
import NIOHTTP1
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

func auditPolicyText(_ body: String) -> String {
  "apiVersion: audit.k8s.io/v1\nkind: Policy\n\(body)\n"
}

@Suite struct AuditPolicyTests {
  private static let pod = "/api/v1/namespaces/a/pods/p"

  private static func decision(_ policy: String, _ path: String, isAuthenticated: Bool = true)
    throws
    -> AuditPolicy.Decision
  {
    let request = APIRequest(head: HTTPRequestHead(version: .http1_1, method: .GET, uri: path))
    return try AuditPolicy(parsing: auditPolicyText(policy)).decision(
      for: request.info, user: isAuthenticated ? UserInfo(name: "ada", groups: ["dev"]) : nil)
  }

  @Test(arguments: [
    ("users: [ada]", pod, true), ("users: [bob]", pod, false), ("userGroups: [x, dev]", pod, true),
    ("userGroups: [x]", pod, false), ("verbs: [get]", "/api", true), ("verbs: [list]", pod, false),
    ("namespaces: [a]", pod, true), ("namespaces: ['']", pod, false),
    ("namespaces: ['']", "/api/v1/nodes", true), ("namespaces: ['']", "/api", false),
    ("resources: [{group: ''}]", pod, true), ("resources: [{group: apps}]", pod, false),
    ("resources: [{group: '*', resources: [pods]}]", pod, true),
    ("resources: [{resources: [pods]}]", pod + "/log", false),
    ("resources: [{resources: [pods/log]}]", pod + "/log", true),
    ("resources: [{resources: ['*/log']}]", pod + "/log", true),
    ("resources: [{resources: ['*/log']}]", pod, false),
    ("resources: [{resources: ['pods/*']}]", pod, true),
    ("resources: [{resources: ['*'], resourceNames: [p]}]", pod, true),
    ("resources: [{resources: ['*'], resourceNames: [q]}]", pod, false),
    ("nonResourceURLs: ['/healthz*']", "/healthz/log", true),
    ("nonResourceURLs: ['/healthz']", "/healthz/log", false),
    ("nonResourceURLs: ['*']", pod, false),
  ])
  func rulesMatch(condition: String, path: String, matches: Bool) throws {
    let level = try Self.decision("rules: [{level: Request, \(condition)}]", path).level
    #expect(level == (matches ? .request : .off))
  }

  @Test(arguments: [
    ("{level: RequestResponse}", AuditLevel.request),
    ("{level: Metadata, resources: [{resources: [secrets]}]}, {level: RequestResponse}", .metadata),
    ("{level: Metadata, verbs: [get], resources: [{resources: [secrets]}]}", .metadata),
    ("{level: Metadata, namespaces: [b], resources: [{resources: [secrets]}]}", .metadata),
    ("{level: None, resources: [{resources: [secrets]}]}, {level: Metadata}", .metadata),
    ("{level: Metadata, verbs: [create], resources: [{resources: [secrets]}]}", .off),
    ("{level: Metadata, resources: [{resources: [pods]}]}", .off),
    ("{level: None, users: [ada]}, {level: Metadata, resources: [{group: ''}]}", .off),
  ])
  func rulesForSecretsGovernTheHistory(rules: String, level: AuditLevel) throws {
    let path = "/apis/\(HistoryAPI.apiVersion)/objects?secrets=true"
    #expect(try Self.decision("rules: [\(rules)]", path).level == level)
  }

  @Test(arguments: [("objects/latest", true), ("changes/7", true), ("changes", false)])
  func aGetInTheHistoryCanReachTheSecretsOfAnyNamespace(rest: String, isAudited: Bool) throws {
    let policy = "rules: [{level: Metadata, namespaces: [b], resources: [{resources: [secrets]}]}]"
    let path = "/apis/\(HistoryAPI.apiVersion)/namespaces/a/\(rest)"
    #expect(try Self.decision(policy, path).level == (isAudited ? .metadata : .off))
  }

  @Test func theFirstRuleDecidesAndInheritsTheDefaults() throws {
    let policy = """
      omitStages: [RequestReceived]
      omitManagedFields: true
      rules:
      - {level: Request, users: [ada], omitStages: [Panic], omitManagedFields: false}
      - {level: Metadata}
      """
    #expect(
      try Self.decision(policy, "/")
        == .init(level: .request, omittedStages: [.requestReceived, .panic]))
    #expect(
      try Self.decision(policy, "/", isAuthenticated: false)
        == .init(level: .metadata, omittedStages: [.requestReceived], omitsManagedFields: true))
  }

  @Test(arguments: [
    ("[]", "at least one rule"), ("[{}]", "rules[0].level: must be one of"),
    ("[{level: None, user: [a]}]", "unknown field"),
    ("[{level: None, omitStages: [Done]}]", "omitStages[0]: must be one of"),
    ("[{level: None, nonResourceURLs: ['/a*b']}]", "only at its end"),
    ("[{level: None, nonResourceURLs: [/a], namespaces: [a]}]", "use two rules"),
    ("[{level: None, resources: [{group: apps/v1}]}]", "without a version"),
    ("[{level: None, resources: [{resourceNames: [a]}]}]", "requires resources"),
  ])
  func invalidPoliciesAreRejected(rules: String, message: String) {
    let error = #expect(throws: ConfigurationFileError.self) {
      try AuditPolicy(parsing: auditPolicyText("rules: \(rules)"))
    }
    #expect(error?.description.contains(message) == true, "\(String(describing: error))")
  }
}
