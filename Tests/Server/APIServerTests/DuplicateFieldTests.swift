import Foundation
import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct DuplicateFieldTests {
  private static let json =
    #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"x","name":"a"},"#
    + #""data":{"a":"1","a":"2"},"data":{"b":"3"}}"#
  private static let yaml =
    "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata: {a: '1', a: '2'}\nnope: 1\n"
  private static let fields = [
    #"299 - "duplicate field \"metadata.name\"""#, #"299 - "duplicate field \"data.a\"""#,
    #"299 - "duplicate field \"data\"""#,
  ]
  private static let lines = [
    #"299 - "line 4: key \"a\" already set in map""#, #"299 - "unknown field \"nope\"""#,
  ]

  @Test(arguments: ["Warn", "Ignore", ""])
  func theLastOfTwoCounts(mode: String) async throws {
    for (body, type, data, warnings) in [
      (Self.json, "application/json", ["a": "2", "b": "3"] as JSONValue, Self.fields),
      (Self.yaml, "application/yaml", ["a": "2"], Self.lines),
    ] {
      try await TestServer.run { server in
        let answer = try await server.admin.send(
          .POST, ObjectTests.path + "?fieldValidation=\(mode)", bytes: Array(body.utf8),
          contentType: type)
        #expect(answer.status == 201)
        #expect(answer.json["data"] == data)
        #expect(answer.headers["Warning"] == (mode == "Ignore" ? [] : warnings))
      }
    }
  }

  /// What holds anything is not looked into.
  @Test func valuesOfAnyFormMayRepeatMembers() async throws {
    try await TestServer.run { server in
      let body = #"{"metadata":{"name":"a"},"revision":1,"data":{"a":1,"a":2}}"#
      let answer = try await server.admin.send(
        .POST, "/apis/apps/v1/namespaces/default/controllerrevisions?fieldValidation=Strict",
        bytes: Array(body.utf8), contentType: "application/json")
      #expect(answer.status == 201, "\(answer.text)")
    }
  }

  @Test func strictRefusesThem() async throws {
    try await TestServer.run { server in
      let path = ObjectTests.path + "?fieldValidation=Strict"
      let json = try await server.admin.send(
        .POST, path, bytes: Array(Self.json.utf8), contentType: "application/json")
      #expect(json.status == 400)
      #expect(
        json.json["message"]?.stringValue?.hasSuffix(
          "strict decoding error: duplicate field \"metadata.name\", duplicate field \"data.a\", "
            + "duplicate field \"data\"") == true)
      let yaml = try await server.admin.send(
        .POST, path, bytes: Array(Self.yaml.utf8), contentType: "application/yaml")
      #expect(yaml.status == 400)
      #expect(
        yaml.json["message"]?.stringValue?.hasSuffix(
          "strict decoding error: yaml: unmarshal errors:\n  line 4: key \"a\" already set in map, "
            + "unknown field \"nope\"") == true)
    }
  }

  /// Unknown and repeated members of one text, and what is said of them: in the order of the text, and
  /// of what is unknown nothing else.
  static let mixtures: [(String, [String])] = [
    (
      #"{"metadata":{"name":"a"},"nope":1,"immutable":true,"immutable":false}"#,
      [#"unknown field "nope""#, #"duplicate field "immutable""#]
    ),
    (
      #"{"data":{"k":"1","k":"2"},"metadata":{"name":"a","nope":1,"nope":2},"last":{"a":1,"a":2}}"#,
      [
        #"duplicate field "data.k""#, #"unknown field "metadata.nope""#, #"unknown field "last""#,
      ]
    ),
  ]

  @Test(arguments: mixtures)
  func problemsAreToldInTheOrderOfTheText(body: String, messages: [String]) async throws {
    try await TestServer.run { server in
      func send(_ mode: String) async throws -> TestResponse {
        try await server.admin.send(
          .POST, ObjectTests.path + "?fieldValidation=" + mode, bytes: Array(body.utf8),
          contentType: "application/json")
      }
      let refused = try await send("Strict")
      #expect(refused.status == 400)
      #expect(
        refused.message.hasSuffix(
          "strict decoding error: " + messages.joined(separator: ", ")), "\(refused.message)")
      let warned = try await send("Warn")
      #expect(warned.status == 201)
      let texts = messages.map { $0.replacingOccurrences(of: "\"", with: "\\\"") }
      #expect(warned.headers["Warning"] == texts.map { "299 - \"\($0)\"" })
    }
  }

  static let repetitions: [(String, String, Int, String)] = [
    (
      #"{"data":{"k":"1","k":"2"}}"#, "application/merge-patch+json", 422,
      #"duplicate field \"data.k\""#
    ),
    (
      #"{"data":{"k":"1","k":"2"}}"#, "application/strategic-merge-patch+json", 422,
      #"duplicate field \"data.k\""#
    ),
    (
      #"[{"op":"add","path":"/data","value":{"k":"1"},"value":{"k":"2"}}]"#,
      "application/json-patch+json", 422, #"json patch duplicate field \"[0].value\""#
    ),
    (
      #"{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"a"},"data":{"k":"1","k":"2"}}"#,
      "application/apply-patch+yaml", 400, #"line 1: key \"k\" already set in map"#
    ),
  ]

  @Test(arguments: repetitions)
  func patches(body: String, type: String, code: Int, warning: String) async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      let path = ObjectTests.path + "/a?fieldManager=m&fieldValidation="
      let strict = try await admin.send(
        .PATCH, path + "Strict", bytes: Array(body.utf8), contentType: type)
      #expect(strict.status == code)
      let warned = try await admin.send(
        .PATCH, path + "Warn", bytes: Array(body.utf8), contentType: type)
      #expect(warned.status == 200)
      #expect(warned.json["data"]?["k"] == "2")
      #expect(warned.headers["Warning"] == [#"299 - "\#(warning)""#])
    }
  }

  @Test func bodiesOfSubresourcesAreReadAsClosely() async throws {
    try await TestServer.run { server in
      let path = "/api/v1/namespaces/default/replicationcontrollers"
      let made = try await server.admin.send(
        .POST, path,
        [
          "metadata": ["name": "a"],
          "spec": [
            "template": [
              "metadata": ["labels": ["a": "b"]],
              "spec": ["containers": [["name": "c", "image": "example.com/c:1"]]],
            ]
          ],
        ])
      #expect(made.status == 201, "\(made.text)")
      let scale = #"{"metadata":{"name":"a"},"spec":{"replicas":2,"replicas":3}}"#
      let scaled = try await server.admin.send(
        .PUT, path + "/a/scale?fieldValidation=Warn", bytes: Array(scale.utf8),
        contentType: "application/json")
      #expect(scaled.json.at("spec", "replicas") == 3)
      #expect(scaled.headers["Warning"] == [#"299 - "duplicate field \"spec.replicas\"""#])
      let patch = #"{"spec":{"replicas":1},"spec":{"replicas":4}}"#
      for (mode, status, warnings) in [
        ("Warn", 200, [#"299 - "duplicate field \"spec\"""#]), ("Strict", 422, []),
      ] as [(String, Int, [String])] {
        let patched = try await server.admin.send(
          .PATCH, path + "/a/scale?fieldValidation=\(mode)", bytes: Array(patch.utf8),
          contentType: "application/merge-patch+json")
        #expect(patched.status == status, "\(patched.text)")
        #expect(patched.headers["Warning"] == warnings)
      }
    }
  }

  /// What a configuration says twice is of interest once it can be applied.
  @Test(arguments: ["Strict", "Warn"]) func conflictsAreToldOfFirst(mode: String) async throws {
    try await TestServer.run { server in
      _ = try await server.admin.send(
        .POST, ObjectTests.path, ObjectTests.configMap("a", data: ["k": "v"]))
      let body = #"{"apiVersion":"v1","kind":"ConfigMap","data":{"k":"1","k":"2"}}"#
      let answer = try await server.admin.send(
        .PATCH, ObjectTests.path + "/a?fieldManager=m&fieldValidation=" + mode,
        bytes: Array(body.utf8), contentType: "application/apply-patch+yaml")
      #expect(answer.status == 409, "\(answer.text)")
      #expect(answer.headers["Warning"].isEmpty)
    }
  }
}
