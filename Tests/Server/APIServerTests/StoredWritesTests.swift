import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// What writes leave behind, whose fields these are, and what is no write at all.
@Suite struct StoredWritesTests {
  private static let core = "/api/v1/namespaces/default"

  @Test func whoSendsAnEmptyListOwnsIt() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/apis/rbac.authorization.k8s.io/v1/clusterroles"
      let role: JSONValue = ["metadata": ["name": "r"], "rules": []]
      let made = try await admin.send(.POST, path, role).json
      #expect(made["rules"] == .null)
      #expect(made.at("metadata", "managedFields")?[0]?["fieldsV1"] == ["f:rules": [:]])
      // There is nothing that the same would change.
      let again = try await admin.send(.PUT, path + "/r", role).json
      #expect(again.resourceVersion == made.resourceVersion)
      let claim = try await admin.send(
        .POST, "/apis/resource.k8s.io/v1/namespaces/default/resourceclaims",
        ["metadata": ["name": "c"], "spec": ["devices": ["requests": []]]]
      ).json
      #expect(claim.at("spec", "devices", "requests") == .null)
      #expect(
        claim.at("metadata", "managedFields")?[0]?["fieldsV1"]
          == ["f:spec": ["f:devices": ["f:requests": [:]]]])
    }
  }

  @Test(arguments: [
    (#"{"metadata":{"name":"a","managedFields":[{"manager":"m","time":"2"}]},"data":{}}"#, true),
    (#"{"metadata":{"name":"a","managedFields":[{"manager":"n","time":"2"}]},"data":{}}"#, false),
    (#"{"metadata":{"name":"b","managedFields":[{"manager":"m","time":"2"}]},"data":{}}"#, false),
    (#"{"metadata":{"name":"a","managedFields":[{"manager":"m","time":"1"}]},"data":[]}"#, false),
  ])
  func whenManagersWroteIsNoChange(text: String, isUnchanged: Bool) throws {
    let old = try JSONValue(
      parsing:
        #"{"metadata":{"name":"a","managedFields":[{"manager":"m","time":"1"}]},"data":{}}"#)
    #expect(Registry.isUnchanged(try JSONValue(parsing: text), old) == isUnchanged)
  }

  /// A pod that is to be evicted says so, also where it can't be deleted as was asked.
  @Test func evictionsMarkPodsFirst() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = Self.core + "/pods"
      #expect(try await admin.send(.POST, path, KindTests.pod("p", node: "n")).status == 201)
      let refused = try await admin.send(
        .POST, path + "/p/eviction",
        ["metadata": ["name": "p"], "deleteOptions": ["propagationPolicy": "Never"]])
      #expect(refused.status == 422, "\(refused.text)")
      let conditions = try await admin.get(path + "/p").json.at("status", "conditions")?.arrayValue
      #expect(conditions?.contains { $0["type"] == "DisruptionTarget" } == true)
      // One that goes already is marked as well.
      #expect(try await admin.send(.POST, path, KindTests.pod("q", node: "n")).status == 201)
      #expect(try await admin.send(.DELETE, path + "/q").status == 200)
      let late = try await admin.send(.POST, path + "/q/eviction", ["metadata": ["name": "q"]])
      #expect(late.status == 201, "\(late.text)")
      let marks = try await admin.get(path + "/q").json.at("status", "conditions")?.arrayValue
      #expect(marks?.contains { $0["type"] == "DisruptionTarget" } == true)
    }
  }
}
