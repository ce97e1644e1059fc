import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// What a cluster can't do without comes back, and which ranges Services' addresses come from.
@Suite struct EssentialObjectTests {
  @Test func whatEveryClusterNeedsIsMadeAnew() async throws {
    let service = "/api/v1/namespaces/default/services/kubernetes"
    let namespace = "/api/v1/namespaces/kube-node-lease"
    try await TestServer.run { server in
      let admin = server.admin
      let before = try await admin.get(service).json
      #expect(try await admin.send(.DELETE, service).status == 200)
      let leaving = try await admin.send(.DELETE, namespace)
      var emptied = leaving.json
      emptied["spec"] = [:]
      #expect(try await admin.send(.PUT, namespace + "/finalize", emptied).status == 200)
      #expect(try await admin.get(namespace).status == 404)

      let bootstrap = Bootstrap(
        registry: server.api.registry,
        configuration: APIServerConfiguration(
          addresses: [], certificatePath: "", keyPath: "", clientCAPath: "",
          serviceAccountKeyPath: "", advertisePort: server.port),
        logger: TestServer.quiet)
      try await bootstrap.makeOwnService()
      try await bootstrap.makeNamespaces()
      let after = try await admin.get(service).json
      #expect(after["spec"] == before["spec"] && after.uid != before.uid)
      #expect(try await admin.get(namespace).json.at("status", "phase") == "Active")
    }
  }

  private static func range(ready: JSONValue?, isLeaving: Bool = false) -> JSONValue {
    var range: JSONValue = ["metadata": ["name": "r"], "spec": ["cidrs": ["10.0.0.0/24"]]]
    if isLeaving { range.set("2026-01-01T00:00:00Z", at: "metadata", "deletionTimestamp") }
    if let ready { range["status"] = ["conditions": [["type": "Ready", "status": ready]]] }
    return range
  }

  static let ranges: [(JSONValue, Bool)] = [
    // Nobody looks after ranges where no controller runs.
    (range(ready: nil), true), (range(ready: "True"), true), (range(ready: "False"), false),
    (range(ready: nil, isLeaving: true), false), (range(ready: "True", isLeaving: true), false),
  ]

  @Test(arguments: ranges) func whichRangesServe(range: JSONValue, serves: Bool) {
    #expect(Registry.givesOutAddresses(range) == serves)
  }

  @Test func theClustersOwnRangeServesNoLongerThanItsObject() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = "/apis/networking.k8s.io/v1/servicecidrs/kubernetes"
      let kept = try await admin.send(
        .PATCH, path, ["metadata": ["finalizers": ["example.com/wait"]]],
        contentType: "application/merge-patch+json")
      #expect(kept.status == 200)
      _ = try await admin.send(.DELETE, path)
      let refused = try await admin.send(
        .POST, "/api/v1/namespaces/default/services", KindTests.service("late"))
      #expect(refused.message.contains("range is full"), "\(refused.text)")
    }
  }
}
