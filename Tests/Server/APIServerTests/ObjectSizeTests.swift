import JSONDocument
import Testing

@Suite struct ObjectSizeTests {
  /// Each `<` takes six bytes of the stored JSON.
  @Test(arguments: [(300_000, 201), (600_000, 500)])
  func escapesCountOnceWhileTheJSONFitsARequest(count: Int, status: Int) async throws {
    try await TestServer.run { server in
      let text = String(repeating: "<", count: count)
      let body = #"{"metadata":{"name":"page"},"data":{"index.html":"\#(text)"}}"#
      let created = try await server.admin.send(
        .POST, ObjectTests.path, bytes: Array(body.utf8), contentType: "application/json")
      #expect(created.status == status)
      guard status == 201 else { return }
      let stored = try await server.admin.get(ObjectTests.path + "/page").json
      let isWhole = stored.at("data", "index.html")?.stringValue == text
      #expect(isWhole)
      #expect(try await server.admin.send(.PUT, ObjectTests.path + "/page", stored).status == 200)
    }
  }

  @Test func anObjectThatIsTooLargeAsProtobufIsRejected() async throws {
    try await TestServer.run { server in
      let argument = JSONValue.string(String(repeating: "a", count: 1_600_000))
      let template: JSONValue = [
        "metadata": ["name": "large"],
        "template": ["spec": ["containers": [["name": "a", "image": "a", "args": [argument]]]]],
      ]
      let response = try await server.admin.send(
        .POST, "/api/v1/namespaces/default/podtemplates", template)
      #expect(response.message == "etcdserver: request is too large")
    }
  }
}
