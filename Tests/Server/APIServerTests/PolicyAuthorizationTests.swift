import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// The permissions that admission policies need, and the resources that they and webhooks skip.
@Suite struct PolicyAuthorizationTests {
  private static let group = "/apis/admissionregistration.k8s.io/v1/"

  /// Returns a policy for all creates with the label `checked`. It denies them or adds a label.
  private static func policy(_ family: String, parameterKind: String? = nil) throws -> JSONValue {
    var spec = try JSONValue(
      parsing: """
        {"matchConstraints":{"objectSelector":{"matchLabels":{"checked":"yes"}},"resourceRules":[
        {"apiGroups":["*"],"apiVersions":["*"],"operations":["CREATE"],"resources":["*"]}]}}
        """)
    if family == "validating" {
      spec["validations"] = [["expression": "false"]]
    } else {
      let expression = "[JSONPatch{op: 'add', path: '/metadata/labels/mutated', value: 'yes'}]"
      spec["reinvocationPolicy"] = "Never"
      spec["mutations"] = [
        ["patchType": "JSONPatch", "jsonPatch": ["expression": .string(expression)]]
      ]
    }
    if let parameterKind {
      spec["paramKind"] = ["apiVersion": "v1", "kind": .string(parameterKind)]
    }
    return ["metadata": ["name": "p"], "spec": spec]
  }

  private static func binding(_ family: String, _ reference: JSONValue? = nil) -> JSONValue {
    var spec: JSONValue = ["policyName": "p"]
    if family == "validating" { spec["validationActions"] = ["Deny"] }
    if var reference {
      reference["parameterNotFoundAction"] = "Deny"
      spec["paramRef"] = reference
    }
    return ["metadata": ["name": "b"], "spec": spec]
  }

  private static func expectDenied(
    _ response: TestResponse, _ text: String, sourceLocation: SourceLocation = #_sourceLocation
  ) {
    #expect(
      response.status == 422 && response.message.contains(text), "\(response.message)",
      sourceLocation: sourceLocation)
  }

  @Test(arguments: ["validating", "mutating"])
  func authorsMustBeAbleToReadParameters(family: String) async throws {
    try await TestServer.run { server in
      let policies = Self.group + family + "admissionpolicies"
      let bindings = Self.group + family + "admissionpolicybindings"
      try await server.grant(
        "author", ["create", "patch"],
        on: [family + "admissionpolicies", family + "admissionpolicybindings"])
      try await server.grant("author", ["get"], on: ["configmaps"])
      try await server.grant("author", ["get"], on: ["secrets"], named: ["s"], in: "default")
      let author = server.client(of: "author")
      let readable: JSONValue = ["name": "s", "namespace": "default"]
      Self.expectDenied(
        try await author.send(.POST, bindings, Self.binding(family, readable)),
        "unable to get policy p")
      Self.expectDenied(
        try await author.send(.POST, policies, try Self.policy(family, parameterKind: "Secret")),
        "spec.paramKind: Forbidden")
      try await author.create(policies, try Self.policy(family, parameterKind: "ConfigMap"))
      let toSecrets: JSONValue = ["spec": ["paramKind": ["kind": "Secret"]]]
      Self.expectDenied(
        try await author.merge(policies + "/p", toSecrets), "spec.paramKind: Forbidden")
      #expect(try await server.admin.merge(policies + "/p", toSecrets).status == 200)
      #expect(
        try await author.merge(policies + "/p", ["metadata": ["labels": ["a": "b"]]]).status == 200)
      let unreadable: [JSONValue] = [
        ["name": "other", "namespace": "default"], ["name": "s", "namespace": "kube-system"],
        ["name": "s"], ["selector": [:], "namespace": "default"],
      ]
      for reference in unreadable {
        Self.expectDenied(
          try await author.send(.POST, bindings, Self.binding(family, reference)),
          "spec.paramRef: Forbidden")
      }
      try await author.create(bindings, Self.binding(family, readable))
      Self.expectDenied(
        try await author.merge(bindings + "/b", ["spec": ["paramRef": ["name": "other"]]]),
        "spec.paramRef: Forbidden")
    }
  }

  @Test func aNamespacedReferenceDoesNotReadClusterScopedParameters() async throws {
    try await TestServer.run { server in
      try await server.admin.create(
        Self.group + "validatingadmissionpolicies",
        try Self.policy("validating", parameterKind: "Namespace"))
      try await server.admin.create(
        Self.group + "validatingadmissionpolicybindings",
        Self.binding("validating", ["name": "kube-system", "namespace": "default"]))
      Self.expectDenied(
        try await server.admin.send(
          .POST, "/api/v1/namespaces/default/configmaps",
          ["metadata": ["name": "c", "labels": ["checked": "yes"]]]),
        "paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
    }
  }

  @Test(arguments: ["validating policy", "mutating policy", "validating hook", "mutating hook"])
  func onlyTheListedResourcesAreExempt(mechanism: String) async throws {
    try await TestServer.run { server in
      var subjects: [(path: String, object: JSONValue, policies: Bool, webhooks: Bool)] = []
      for family in ["validating", "mutating"] {
        let path = Self.group + family
        subjects.append((path + "admissionpolicies", try Self.policy(family), false, false))
        subjects.append((path + "admissionpolicybindings", Self.binding(family), false, false))
        subjects.append((path + "webhookconfigurations", [:], true, false))
      }
      subjects.append(("/apis/authentication.k8s.io/v1/selfsubjectreviews", [:], false, true))
      for group in ["admissionregistration.k8s.io", "authorization.k8s.io"] {
        try await CustomResourceTests.define(
          server.admin,
          try SampleObjects.crd("widgets", group: group, kind: "Widget", version: "v9"))
        let widget: JSONValue = ["apiVersion": .string("\(group)/v9"), "kind": "Widget"]
        subjects.append(("/apis/\(group)/v9/namespaces/default/widgets", widget, true, true))
      }
      let family = String(mechanism.prefix { $0 != " " })
      let isPolicy = mechanism.hasSuffix("policy")
      if isPolicy {
        try await server.admin.create(
          Self.group + family + "admissionpolicies", try Self.policy(family))
        try await server.admin.create(
          Self.group + family + "admissionpolicybindings", Self.binding(family))
      }
      try await TestWebhook.run(
        on: server, { _ in ["allowed": false] },
        body: { webhook in
          if !isPolicy {
            let rule: JSONValue = [
              "apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["*"],
            ]
            let kind = (family == "mutating" ? "Mutating" : "Validating") + "WebhookConfiguration"
            try await WebhookTests.register(
              kind, webhook, server, ["rules": [rule], "timeoutSeconds": 30])
          }
          for subject in subjects {
            var object = subject.object
            object["metadata"] = ["name": "subject", "labels": ["checked": "yes"]]
            let response = try await server.admin.send(.POST, subject.path, object)
            let isIntercepted =
              response.message.contains("denied")
              || response.json.at("metadata", "labels", "mutated") != nil
            #expect(isIntercepted || response.status == 201, "\(response.message)")
            #expect(
              isIntercepted == (isPolicy ? subject.policies : subject.webhooks), "\(subject.path)")
          }
        })
    }
  }
}
