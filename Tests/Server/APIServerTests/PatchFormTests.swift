import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct PatchFormTests {
  private static let json = "application/json-patch+json"
  private static let merge = "application/merge-patch+json"
  private static let strategic = "application/strategic-merge-patch+json"
  private static let apply = "application/apply-patch+yaml"

  /// To a ConfigMap `a`, by dry run.
  static let patches: [(type: String, patch: String, status: Int)] = [
    (json, "null", 200), (json, "[null]", 422), (json, "1", 400), (json, "{", 400),
    (json, #"[{"op":1,"path":"/data/x","value":"1"}]"#, 400),
    (json, #"[{"op":"add","path":"","value":{}}]"#, 422),
    (json, #"[{"op":"replace","path":"/kind","value":"Secret"}]"#, 422),
    (merge, "null", 400), (merge, #"{"kind":"Secret"}"#, 422),
    (merge, #"{"metadata":{"uid":"1"}}"#, 422), (merge, #"{"apiVersion":null}"#, 400),
    (merge, #"{"kind":null}"#, 200), (strategic, #"{"kind":5}"#, 422),
    (strategic, #"{"data":"x"}"#, 422), (strategic, #"{"$setElementOrder/data":[]}"#, 500),
    (strategic, "null", 200), (strategic, #"{"kind":"Secret","apiVersion":"v2"}"#, 200),
    (apply, "", 400), (apply, "[]", 400),
    (apply, #"{"kind":"ConfigMap","apiVersion":"v1"}"#, 200),
    (apply, #"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"b"}}"#, 400),
    // A conflict is told of before a name that isn't the path's.
    (
      apply, #"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"b"},"data":{"k":"w"}}"#,
      409
    ),
    ("Application/Merge-Patch+JSON", "{}", 415),
    (apply, #"{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"a","uid":"1"}}"#, 422),
  ]

  @Test func whatComesOfPatches() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let created = try await admin.send(
        .POST, ObjectTests.path, ObjectTests.configMap("a", data: ["k": "v"]))
      #expect(created.status == 201)
      func send(_ name: String, _ type: String, _ patch: String) async throws -> TestResponse {
        try await admin.send(
          .PATCH, "\(ObjectTests.path)/\(name)?dryRun=All&fieldManager=m",
          bytes: Array(patch.utf8), contentType: type)
      }
      for (type, patch, status) in Self.patches {
        let answer = try await send("a", type, patch)
        #expect(answer.status == status, "\(type) \(patch): \(answer.text)")
        if status == 200 { #expect(answer.json["data"] == ["k": "v"], "\(answer.text)") }
      }
      // Whether there is something to patch comes before what is wrong with the patch.
      for type in [Self.json, Self.merge, Self.strategic] {
        #expect(try await send("none", type, "{").status == 404, "\(type)")
      }
      let nameless = try await send("none", Self.apply, #"{"kind":"ConfigMap","apiVersion":"v1"}"#)
      #expect(nameless.status == 400)
      for (version, status) in [("5", 201), ("x", 500)] as [(JSONValue, Int)] {
        let versioned = try await admin.send(
          .PATCH, ObjectTests.path + "/new\(status)?fieldManager=m",
          [
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": ["name": .string("new\(status)"), "resourceVersion": version],
          ], contentType: Self.apply)
        #expect(versioned.status == status, "\(versioned.text)")
      }
    }
  }

  @Test func customObjectsStayOfTheirKind() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      try await CustomResourceTests.define(admin)
      let path = CustomResourceTests.path
      #expect(
        try await admin.send(.POST, path, CustomResourceTests.widget("a")).status == 201)
      for (patch, field) in [
        (["kind": "Gadget"] as JSONValue, "kind"),
        (["apiVersion": "example.com/v9"], "apiVersion"), (["kind": .null], "patch"),
      ] {
        let answer = try await admin.send(.PATCH, path + "/a", patch, contentType: Self.merge)
        #expect(answer.status == 422)
        #expect(answer.json.at("details", "causes")?[0]?["field"]?.stringValue == field)
      }
      let held = try await admin.send(
        .PATCH, path + "/a", ["metadata": ["finalizers": ["a.b", "orphan", "x", "a.b/c"]]],
        contentType: Self.merge)
      let advice = "to avoid accidental conflicts with other finalizer writers"
      #expect(
        held.headers["Warning"] == [
          #"299 - "metadata.finalizers: \"a.b\": prefer a domain-qualified finalizer name including "#
            + #"a path (/) \#(advice)""#,
          #"299 - "metadata.finalizers: \"x\": prefer a domain-qualified finalizer name \#(advice)""#,
        ])
      // Before the body is looked at.
      let strategic = try await admin.send(
        .PATCH, path + "/a", bytes: Array("{".utf8), contentType: Self.strategic)
      #expect(strategic.status == 415)
    }
  }
}
