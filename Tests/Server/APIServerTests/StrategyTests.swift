import Foundation
import JSONDocument
import KubernetesSchema
import TestSupport
import Testing

@testable import APIRegistry
@testable import APIServer

/// The boundary between the generic operations and the resource strategies.
@Suite struct StrategyTests {
  private static let pods: String = "/api/v1/namespaces/default/pods"
  private static let configMaps: String = "/api/v1/namespaces/default/configmaps"

  @Test func genericOperationsNameNoKind() throws {
    let directory = Repository.root.appendingPathComponent("Sources/Server/APIRegistry/Operations")
    var names: Set<String> = []
    for info in Catalogue.shared.resources {
      let plural = info.kind + info.resource.dropFirst(info.kind.count)
      let member = plural.prefix(1).lowercased() + plural.dropFirst()
      names.formUnion([
        "\"\(info.resource)\"", "\"\(info.groupResource)\"", "\"\(info.kind)\"", ".is\(plural)",
        "== .\(member)", "(.\(member),", "(.\(member))", "\(info.kind)Strategy",
      ])
    }
    let files = try FileManager.default.contentsOfDirectory(
      at: directory, includingPropertiesForKeys: nil)
    #expect(files.contains { $0.lastPathComponent == "Registry+Create.swift" })
    for file in files + [directory.appendingPathComponent("../Watch/Registry+Watch.swift")] {
      let text = try String(contentsOf: file, encoding: .utf8)
      #expect(names.filter { text.contains($0) } == [], "\(file.lastPathComponent)")
    }
  }

  @Test func tableMatchesTheCatalogue() {
    let resources = Catalogue.shared.resources
    #expect(Set(StrategyTable.builtIn.keys).subtracting(resources.map(\.groupResource)) == [])
    for info in resources {
      for subresource in info.subresources where subresource.kind != info.kind {
        #expect(info.handler(of: subresource.name) != .object, "\(info.gvr)/\(subresource.name)")
      }
    }
  }

  @Test func negativeGracePeriodBecomesOneOnCreateAndUpdate() async throws {
    try await TestServer.run { server in
      let field = "terminationGracePeriodSeconds"
      var pod = try SampleObjects.object(try #require(Catalogue.shared.resource(.pods)))
      pod.set(-5, at: "spec", field)
      var stored = try await server.admin.send(.POST, Self.pods, pod).json
      #expect(stored.at("spec", field) == 1)
      stored.set(-5, at: "spec", field)
      let updated = try await server.admin.send(.PUT, "\(Self.pods)/\(pod.name)", stored)
      #expect(updated.status == 200, "\(updated.message)")
      #expect(updated.json.at("spec", field) == 1)
    }
  }

  @Test func createWithResourceVersionFailsAfterAdmission() async throws {
    try await TestServer.run { server in
      func create(_ name: JSONValue, at path: String) async throws -> TestResponse {
        try await server.admin.send(
          .POST, path, ["metadata": ["name": name, "resourceVersion": "7"]])
      }
      let missing = try await create("a", at: "/api/v1/namespaces/missing/configmaps")
      #expect(missing.status == 404)
      #expect(try await create("Not_Valid", at: Self.configMaps).status == 422)
      let dryRun = try await create("a", at: Self.configMaps + "?dryRun=All")
      #expect(dryRun.status == 201)
      #expect(!dryRun.json.text.contains("resourceVersion"))
      try await TestWebhook.run(
        on: server, { ["allowed": .bool($0["name"] != "denied")] },
        body: { webhook in
          let rule: JSONValue = [
            "apiGroups": [""], "apiVersions": ["*"], "operations": ["CREATE"],
            "resources": ["configmaps"],
          ]
          try await WebhookTests.register(
            "ValidatingWebhookConfiguration", webhook, server,
            ["rules": [rule], "timeoutSeconds": 30])
          let denied = try await create("denied", at: Self.configMaps)
          #expect(denied.message.contains("denied the request"))
          let admitted = try await create("a", at: Self.configMaps)
          #expect(admitted.status == 500)
          #expect(admitted.message == "resourceVersion should not be set on objects to be created")
          let seen = webhook.requests.first { $0["name"] == "a" }
          #expect(seen?["object"]?.resourceVersion == "7")
        })
      #expect(try await server.admin.get(Self.configMaps + "/a").status == 404)
    }
  }
}
