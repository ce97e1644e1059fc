import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// PUT and server-side apply of objects that do not exist.
@Suite struct CreateOnUpdateTests {
  private static let leases = "/apis/coordination.k8s.io/v1/namespaces/default/leases/"

  private static func lease(_ name: String) -> JSONValue {
    ["apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": ["name": .string(name)]]
  }

  @Test func applyNeedsCreateAndSubresourcesNeverCreate() async throws {
    try await TestServer.run { server in
      try await server.grant("editor", ["update", "patch"], on: ["*"])
      try await CustomResourceTests.define(
        server.admin,
        try SampleObjects.crd("widgets", group: "example.com", kind: "Widget"))
      let widgets = ResourceInfo(
        group: "example.com", version: "v1", resource: "widgets", kind: "Widget", namespaced: true,
        verbs: [])
      let editor = server.client(of: "editor")
      for info in Catalogue.shared.resources.filter({ $0.subresource("status") != nil }) + [widgets]
      {
        let object = try SampleObjects.object(info)
        let path = "\(SampleObjects.collection(info))/\(object.name)"
        let denied = try await editor.apply(path, object)
        #expect(denied.status == 403, "\(path): \(denied.message)")
        #expect(denied.message.contains("cannot create resource \"\(info.resource)\""))
        #expect(try await editor.apply(path + "/status", object).status == 404, "\(path)")
        #expect(try await server.admin.get(path).status == 404, "\(path)")
      }
    }
  }

  @Test func createIsAuthorizedByNameAndAdmittedAsCreate() async throws {
    try await TestServer.run { server in
      try await server.grant("editor", ["update", "patch"], on: ["leases"], in: "default")
      try await server.grant(
        "editor", ["create"], on: ["leases"], named: ["a", "b"], in: "default")
      let editor = server.client(of: "editor")
      let denied = try await editor.send(.PUT, Self.leases + "c", Self.lease("c"))
      #expect(denied.status == 403)
      #expect(
        denied.message == """
          leases.coordination.k8s.io "c" is forbidden: User "editor" cannot create resource \
          "leases" in API group "coordination.k8s.io" in the namespace "default"
          """)
      try await TestWebhook.run(
        on: server, { _ in ["allowed": true] },
        body: { webhook in
          let rule: JSONValue = [
            "apiGroups": ["*"], "apiVersions": ["*"], "operations": ["*"], "resources": ["leases"],
          ]
          for kind in ["MutatingWebhookConfiguration", "ValidatingWebhookConfiguration"] {
            try await WebhookTests.register(
              kind, webhook, server, ["rules": [rule], "timeoutSeconds": 30])
          }
          #expect(try await editor.send(.PUT, Self.leases + "a", Self.lease("a")).status == 201)
          #expect(try await editor.apply(Self.leases + "b", Self.lease("b")).status == 201)
          let operations = webhook.requests.filter { $0["namespace"] == "default" }
            .map { $0["operation"]?.stringValue }
          #expect(operations == ["CREATE", "CREATE", "CREATE", "CREATE"])
        })
    }
  }

  @Test func escalateByNameCoversOnlyRequestsThatNameTheRole() async throws {
    try await TestServer.run { server in
      let resources = ["roles", "clusterroles"]
      try await server.grant("author", ["create", "update", "patch"], on: resources)
      try await server.grant("author", ["escalate"], on: resources, named: ["mine"])
      let author = server.client(of: "author")
      let rules: JSONValue = [["verbs": ["get"], "apiGroups": [""], "resources": ["secrets"]]]
      let aggregation: JSONValue = ["clusterRoleSelectors": [["matchLabels": ["a": "b"]]]]
      let cases: [(collection: String, kind: JSONValue, field: String, value: JSONValue)] = [
        ("namespaces/default/roles", "Role", "rules", rules),
        ("clusterroles", "ClusterRole", "rules", rules),
        ("clusterroles", "ClusterRole", "aggregationRule", aggregation),
      ]
      for (collection, kind, field, value) in cases {
        let path = "/apis/rbac.authorization.k8s.io/v1/" + collection
        var role: JSONValue = [
          "apiVersion": "rbac.authorization.k8s.io/v1", "kind": kind, "metadata": ["name": "mine"],
        ]
        role[field] = value
        #expect(try await author.send(.POST, path + "?dryRun=All", role).status == 403)
        #expect(try await author.send(.PUT, path + "/mine?dryRun=All", role).status == 201)
        #expect(try await author.apply(path + "/mine?dryRun=All", role).status == 201)
        role.set("other", at: "metadata", "name")
        #expect(try await author.send(.PUT, path + "/other", role).status == 403)
      }
    }
  }
}
