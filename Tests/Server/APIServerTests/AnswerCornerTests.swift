import JSONDocument
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// What comes of requests that few clients send.
@Suite struct AnswerCornerTests {
  private static let core = "/api/v1/namespaces/default"
  private static let accounts = "/api/v1/namespaces/default/serviceaccounts"
  private static let table = "application/json;as=Table;v=v1;g=meta.k8s.io"
  private static let merge = "application/merge-patch+json"
  private static let watched = "/api/v1/watch/namespaces/default/configmaps"

  /// A body for ConfigMaps, its type, and the status and what the message says.
  static let bodies: [(type: String, body: String, status: Int, message: String)] = [
    ("application/json", #"{"metadata":{"name":"a"}}"#, 201, ""),
    (";charset=utf-8", "{}", 415, ""),
    (
      "application/json", "[]", 400,
      #"cannot unmarshal array into Go value of type struct { APIVersion string "json:\"apiVersion,omitempty\""; Kind string "json:\"kind,omitempty\"" }"#
    ),
    (
      "application/json", #"{"kind":1}"#, 400,
      "json: cannot unmarshal number into Go struct field .kind of type string"
    ),
    (
      "application/json", #"{"kind":"ConfigMap","apiVersion":"v1","metadata":[]}"#, 400,
      "json: cannot unmarshal array into Go struct field ConfigMap.metadata of type v1.ObjectMeta"
    ), ("application/yaml", "%YAML 1.2\n---\nmetadata: {name: b}\n", 400, ""),
    ("application/yaml", "%YAML 1.1\n---\nmetadata: {name: b}\n", 201, ""),
  ]

  @Test func bodiesOfEveryKind() async throws {
    try await TestServer.run { server in
      for (type, body, status, message) in Self.bodies {
        let answer = try await server.admin.send(
          .POST, ObjectTests.path, bytes: Array(body.utf8), contentType: type)
        #expect(answer.status == status, "\(body): \(answer.text)")
        #expect(message.isEmpty || answer.message.contains(message), "\(body): \(answer.text)")
      }
    }
  }

  static let requests: [(HTTPMethod, String, accept: String, status: Int)] = [
    (.GET, ObjectTests.path + "/a?export=false", "", 200),
    (.GET, ObjectTests.path + "/a?export=true", "", 400),
    (.DELETE, "/api/v1/watch/namespaces/default/configmaps/a", "", 405),
    (.GET, "/api/v1/namespaces/default/configmaps/a", "", 200),
    (.GET, "/api/v1/namespaces/default/configmaps//", "", 200),
    (.POST, "/api/v1/bindings", "", 404),
    (.GET, "/openid/v1/jwks", "application/json", 406),
    (.GET, "/openid/v1/jwks", "application/jwk-set+json", 200),
    (.GET, "/api/v1/namespaces/default/status", table, 200),
    (.POST, "/api/v1/namespaces/default/serviceaccounts/a/token", table, 406),
    (.PUT, "/api/v1/namespaces/default/finalize", table, 406),
    (.DELETE, "/api/v1/configmaps", "", 405),
    (.GET, "/api/v1/namespaces/default/configmaps?limit=", "", 400),
    (.POST, "/openid/v1/jwks", "application/json", 405),
    (.GET, "/api//", "", 200), (.GET, "/api/v1//", "", 200), (.GET, "/api//v1", "", 404),
    (.GET, "/healthz//", "", 404), (.OPTIONS, "*", "", 200),
    (.GET, "/api/v1/namespaces/%zz", "", 400), (.GET, "/api/v1/namespaces?limit=%zz", "", 200),
    (.GET, "/api/v1/watch/namespaces/default/status", "", 404),
    (.GET, "/apis/apps", "application/*", 200), (.GET, "/apis/apps", "text/*", 406),
    (.GET, "/api/v1/namespaces//configmaps", "", 200),
    (.GET, "/api/v1/namespaces//configmaps/a", "", 400),
    (.GET, "/api/v1/namespaces//nodes", "", 404),
    (.GET, "/api/v1", "application/*", 406), (.GET, "/apis/apps/v1", "application/json", 200),
    (.GET, "/.well-known/openid-configuration", "text/html", 406),
    (.GET, ObjectTests.path, "application/json;stream=watch", 200),
    (.GET, ObjectTests.path, "application/json;stream=other", 406),
    (.GET, "\(watched)/a?fieldSelector=metadata.name%3Db", "", 400),
    (.GET, "\(watched)/a?fieldSelector=metadata.name%3Da&timeoutSeconds=-1", "", 200),
    (.GET, ObjectTests.path, "application/*", 406),
    (.GET, ObjectTests.path, "application/json;g=meta.k8s.io;v=v1", 406),
  ]

  @Test func pathsAndForms() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap("a"))
      for (method, path, accept, status) in Self.requests {
        let client = accept.isEmpty ? admin : admin.with("Accept", accept)
        let answer = try await client.send(method, path, method == .GET ? nil : [:])
        #expect(answer.status == status, "\(method) \(path): \(answer.text)")
      }
      let odd = try await admin.get(ObjectTests.path + "/%00%22")
      #expect(odd.message == #"configmaps "\x00\"" not found"#)
      let refused = try await admin.with("Accept", "text/html").get(ObjectTests.path)
      #expect(refused.message.hasSuffix("protobuf, \(Representation.streamedTypes)"))
      let empty = try await admin.with(
        "Accept", "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io"
      ).get(ObjectTests.path + "?labelSelector=none")
      #expect(empty.json["items"] == .some(.null))
    }
  }

  /// Whether anything selected follows is for the next page to find out.
  @Test func pagesOfWhatIsSelected() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      for (name, app) in [("a", "x"), ("b", "y")] {
        _ = try await admin.send(
          .POST, ObjectTests.path, ObjectTests.configMap(name, labels: ["app": .string(app)]))
      }
      func page(_ app: String, _ token: String = "") async throws -> (Int?, String) {
        let list = try await admin.get(
          "\(ObjectTests.path)?limit=1&labelSelector=app%3D\(app)&continue=\(token)")
        return (
          list.json["items"]?.arrayValue?.count,
          list.json.at("metadata", "continue")?.stringValue ?? ""
        )
      }
      let first = try await page("x")
      #expect(first.0 == 1)
      #expect(!first.1.isEmpty)
      #expect(try await page("x", first.1) == (0, ""))
      #expect(try await page("y") == (1, ""))
    }
  }

  @Test func tokensAreForWhomTheyAreAskedFor() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let robot = try await admin.send(.POST, Self.accounts, ["metadata": ["name": "robot"]])
      for (uid, spec, status) in [
        ("other", [:], 409), (robot.json.uid, ["expirationSeconds": 900], 201),
        ("", ["boundObjectRef": ["kind": "Pod", "apiVersion": "v1"]], 400),
      ] as [(String, JSONValue, Int)] {
        let request: JSONValue = ["metadata": ["uid": .string(uid)], "spec": spec]
        let answer = try await admin.send(.POST, Self.accounts + "/robot/token", request)
        #expect(answer.status == status, "\(request): \(answer.text)")
      }
    }
  }

  private static func controller(_ name: String) -> JSONValue {
    [
      "metadata": ["name": .string(name)],
      "spec": [
        "replicas": 2, "selector": ["a": "b"],
        "template": [
          "metadata": ["labels": ["a": "b"]],
          "spec": ["containers": [["name": "c", "image": "example.com/app:1"]]],
        ],
      ],
    ]
  }

  /// Strategic patches of a Scale with two replicas: the status, and how many there are then.
  static let scalePatches: [(String, status: Int, replicas: Int64?)] = [
    (#"{"spec":{"$patch":"replace","replicas":7}}"#, 200, 7),
    (#"{"spec":{"$retainKeys":["replicas"],"replicas":6}}"#, 200, 6),
    (#"{"spec":{"$patch":"delete"}}"#, 200, nil), (#"{"spec":{"replicas":4.0}}"#, 200, 4),
    (#"{"$patch":"replace","spec":{"replicas":5}}"#, 400, nil),
    (#"{"spec":{"$patch":"other"}}"#, 500, nil), ("[]", 400, nil),
    (#"{"spec":{"replicas":"4"}}"#, 422, nil),
  ]

  @Test func scalesHeedDirectives() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = Self.core + "/replicationcontrollers"
      #expect(try await admin.send(.POST, path, Self.controller("a")).status == 201)
      for (patch, status, replicas) in Self.scalePatches {
        let answer = try await admin.send(
          .PATCH, path + "/a/scale?dryRun=All", bytes: Array(patch.utf8),
          contentType: "application/strategic-merge-patch+json")
        #expect(answer.status == status, "\(patch): \(answer.text)")
        #expect(answer.headers["Warning"].isEmpty, "\(patch)")
        #expect(answer.json.at("spec", "replicas")?.intValue == replicas, "\(patch)")
      }
    }
  }

  @Test func scalesAreAsStrictAsObjects() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let path = Self.core + "/replicationcontrollers"
      #expect(try await admin.send(.POST, path, Self.controller("a")).status == 201)
      let unknown: JSONValue = ["spec": ["replicas": 3, "other": 1]]
      let strict = try await admin.send(
        .PATCH, path + "/a/scale?fieldValidation=Strict", unknown, contentType: Self.merge)
      #expect(strict.status == 422)
      #expect(strict.message.contains("unknown field \"spec.other\""), "\(strict.text)")
      let warned = try await admin.send(
        .PATCH, path + "/a/scale", unknown, contentType: Self.merge)
      #expect(warned.status == 200)
      #expect(warned.headers.first(name: "Warning")?.contains("spec.other") ?? false)
      let other = try await admin.send(
        .PATCH, path + "/a/scale", ["metadata": ["uid": "other"]], contentType: Self.merge)
      #expect(other.status == 409, "\(other.text)")
      // Nobody owns what a Scale has no member for.
      func isOwned() async throws -> Bool {
        let fields = try await admin.get(path + "/a").json.at("metadata", "managedFields")
        return FieldManager.isOwned(["spec", "replicas"], in: fields)
      }
      #expect(try await isOwned())
      let none = try await admin.send(
        .PATCH, path + "/a/scale", ["spec": ["replicas": 0]], contentType: Self.merge)
      #expect(none.status == 200)
      #expect(try await !isOwned())
    }
  }
}
