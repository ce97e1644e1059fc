import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// What admission has to say of streams into pods, and of proxies.
@Suite struct ConnectAdmissionTests {
  private static let core = "/api/v1/namespaces/default"
  private static let group = "/apis/admissionregistration.k8s.io/v1/"

  private static func rule(_ resources: [JSONValue]) -> JSONValue {
    [
      "apiGroups": [""], "apiVersions": ["v1"], "operations": ["CONNECT"],
      "resources": .array(resources),
    ]
  }

  @Test func aWebhookMayDenyAttaching() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      try await TestWebhook.run(
        on: server,
        { request in
          request.at("object", "stdin") == true
            ? ["allowed": false, "status": ["message": "attaching is not allowed"]]
            : ["allowed": true, "warnings": ["seen"]]
        }
      ) { webhook in
        try await WebhookTests.register(
          "ValidatingWebhookConfiguration", webhook, server,
          ["rules": [Self.rule(["pods/attach", "services/proxy"])]])
        #expect(
          try await admin.send(.POST, Self.core + "/pods", KindTests.pod("a")).status == 201)
        let denied = try await admin.send(.POST, Self.core + "/pods/a/attach?stdin=1&container=c")
        #expect(denied.status == 400)
        #expect(
          denied.message
            == "admission webhook \"w.example.com\" denied the request: attaching is not allowed")
        // Let through, it fails for what comes after.
        let passed = try await admin.send(.POST, Self.core + "/pods/a/attach?stdout=1")
        #expect(passed.message == "pod a does not have a host assigned")
        #expect(try await admin.get(Self.core + "/services/x:80/proxy/a/b?c=d").status == 404)
        let requests = webhook.requests
        #expect(requests.map { $0["operation"] } == ["CONNECT", "CONNECT", "CONNECT"])
        #expect(
          requests.first?["object"] == [
            "kind": "PodAttachOptions", "apiVersion": "v1", "stdin": true, "container": "c",
          ])
        #expect(requests.first?["subResource"] == "attach" && requests.first?["name"] == "a")
        #expect(requests.first?.at("kind", "kind") == "PodAttachOptions")
        #expect(
          requests.last?["object"]
            == ["kind": "ServiceProxyOptions", "apiVersion": "v1", "path": "/a/b"])
        #expect(requests.last?["name"] == "x:80")
      }
    }
  }

  @Test func aPolicyMayDenyCommands() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let policy: JSONValue = [
        "apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy",
        "metadata": ["name": "p"],
        "spec": [
          "matchConstraints": ["resourceRules": [Self.rule(["pods/exec"])]],
          "validations": [
            ["expression": "object.command[0] != 'rm'", "message": "not that"]
          ],
        ],
      ]
      let binding: JSONValue = [
        "apiVersion": "admissionregistration.k8s.io/v1",
        "kind": "ValidatingAdmissionPolicyBinding", "metadata": ["name": "b"],
        "spec": ["policyName": "p", "validationActions": ["Deny"]],
      ]
      for (path, object) in [
        (Self.group + "validatingadmissionpolicies", policy),
        (Self.group + "validatingadmissionpolicybindings", binding),
        (Self.core + "/pods", KindTests.pod("a")),
      ] {
        let made = try await admin.send(.POST, path, object)
        #expect(made.status == 201, "\(made.message)")
      }
      let denied = try await admin.send(.POST, Self.core + "/pods/a/exec?command=rm&command=x")
      #expect(denied.status == 422 && denied.message.hasSuffix("denied request: not that"))
      let passed = try await admin.send(.POST, Self.core + "/pods/a/exec?command=ls")
      #expect(passed.message == "pod a does not have a host assigned")
    }
  }
}
