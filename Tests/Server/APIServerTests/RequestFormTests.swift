import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct RequestFormTests {
  static let parameters: [(String, Int, [String])] = [
    ("resourceVersionMatch=Exact", 422, ["resourceVersionMatch"]),
    ("resourceVersion=0&resourceVersionMatch=Exact", 422, ["resourceVersionMatch"]),
    ("resourceVersion=1&resourceVersionMatch=Nope", 422, ["resourceVersionMatch"]),
    ("resourceVersion=abc", 400, []), ("resourceVersion=-1", 400, []),
    ("sendInitialEvents=true", 422, ["sendInitialEvents"]),
    (
      "sendInitialEvents=true&resourceVersionMatch=NotOlderThan", 422,
      ["resourceVersionMatch", "sendInitialEvents"]
    ), ("timeoutSeconds=x", 400, []), ("limit=99999999999999999999", 400, []),
    ("limit=-1", 200, []), ("timeoutSeconds=5", 200, []), ("timeoutSeconds=", 400, []),
    ("dryRun=Bogus", 200, []),
    ("watch=true&resourceVersionMatch=NotOlderThan", 422, ["resourceVersionMatch"]),
    ("watch=true&sendInitialEvents=true", 422, ["resourceVersionMatch"]),
    ("watch=true&continue=abc", 422, ["resourceVersionMatch"]),
  ]

  @Test(arguments: parameters)
  func parametersOfLists(query: String, status: Int, causes: [String]) async throws {
    try await TestServer.run { server in
      let answer = try await server.admin.get(ObjectTests.path + "?" + query)
      #expect(answer.status == status)
      let fields = (answer.json.at("details", "causes")?.arrayValue ?? []).map {
        $0["field"]?.stringValue ?? ""
      }
      #expect(fields == causes)
      if status == 422 { #expect(answer.json.at("details", "kind") == "ListOptions") }
    }
  }

  @Test func aVersionThatIsNoneFailsAReadInAnotherWay() async throws {
    try await TestServer.run { server in
      let answer = try await server.admin.get(ObjectTests.path + "/a?resourceVersion=abc")
      #expect(answer.status == 500)
      #expect(answer.json["reason"] == nil)
    }
  }

  @Test(arguments: [
    ("PUT", "UpdateOptions"), ("POST", "CreateOptions"), ("PATCH", "PatchOptions"),
    ("DELETE", "DeleteOptions"),
  ])
  func aDryRunOfAnotherKind(method: String, kind: String) async throws {
    try await TestServer.run { server in
      let path = ObjectTests.path + (method == "POST" ? "" : "/a") + "?dryRun=All&dryRun=Bad"
      let answer = try await server.admin.send(
        HTTPMethod(rawValue: method), path, method == "DELETE" ? nil : ObjectTests.configMap("a"),
        contentType: method == "PATCH" ? "application/merge-patch+json" : "application/json")
      #expect(answer.status == 422)
      #expect(answer.json.at("details", "kind")?.stringValue == kind)
      #expect(answer.json.at("details", "group") == "meta.k8s.io")
    }
  }

  static let acceptedForms: [(String, Representation.Transform, String)] = [
    ("application/json;as=Table;v=v1;g=meta.k8s.io", Representation.Transform.table, "v1"),
    ("application/json;as=Table;v=v1beta1;g=meta.k8s.io", .table, "v1beta1"),
    ("application/json;as=PartialObjectMetadata;v=v1beta1;g=meta.k8s.io", .partial, "v1beta1"),
    ("application/json;as=Bogus;v=v1;g=meta.k8s.io,application/json", .none, "v1"),
    ("application/json", .none, "v1"),
  ]

  @Test(arguments: acceptedForms)
  func forms(accept: String, transform: Representation.Transform, version: String) throws {
    let representation = try Representation(accept: accept)
    #expect(representation.transform == transform)
    #expect(representation.metaVersion == version)
  }

  @Test(arguments: [
    "application/json;as=Table;v=v1alpha1;g=meta.k8s.io", "application/json;as=Table",
    "application/json;as=Bogus;v=v1;g=meta.k8s.io", "text/html",
    "application/vnd.kubernetes.protobuf;as=Table;v=v1;g=meta.k8s.io",
  ])
  func formsThatThereAreNot(accept: String) {
    #expect(throws: APIStatus.self) { try Representation(accept: accept) }
  }

  @Test func pathsThatAreNone() async throws {
    try await TestServer.run { server in
      let watch = try await server.admin.get("/api/v1/watch")
      #expect(watch.status == 500)
      #expect(watch.text.hasPrefix("Internal Server Error: \"/api/v1/watch\": "))
      for path in ["/api/v2", "/api/v2/pods", "/apis/apps/v1beta1", "/apis/apps/v1beta1/x"] {
        let answer = try await server.admin.get(path)
        #expect(answer.status == 404, "\(path)")
        #expect(answer.json["kind"] == "Status", "\(path)")
      }
      for path in ["/apis/nobody.example.com", "/apis/nobody.example.com/v1/x"] {
        let answer = try await server.admin.get(path)
        #expect(answer.status == 404, "\(path)")
        #expect(answer.text == "404 page not found\n", "\(path)")
      }
    }
  }

  @Test func discoveryInItsForms() async throws {
    try await TestServer.run { server in
      let core = try await server.admin.get("/api/v1")
      #expect(core.json["apiVersion"] == nil)
      let apps = try await server.admin.get("/apis/apps/v1")
      #expect(apps.json["apiVersion"] == "v1")
      let protobuf = try await server.admin
        .with("Accept", "application/vnd.kubernetes.protobuf").get("/apis")
      #expect(protobuf.status == 200)
      #expect(protobuf.text.hasPrefix("k8s\0"))
      let yaml = try await server.admin.with("Accept", "application/yaml").get("/apis/apps")
      #expect(yaml.text.contains("kind: APIGroup"))
      let index = try await server.admin.get("/openapi/v3")
      let paths = index.json["paths"]?.objectValue ?? [:]
      for (_, entry) in paths where entry["serverRelativeURL"]?.stringValue?.count ?? 0 < 60 {
        let address = entry["serverRelativeURL"]?.stringValue ?? ""
        #expect(try await server.admin.get(address).status == 200, "\(address)")
      }
    }
  }

  @Test(arguments: ["/openapi/v2", "/openapi/v3", "/openapi/v3/apis/apps/v1"])
  func documentsThatAClientHasAreNotSentAgain(path: String) async throws {
    try await TestServer.run { server in
      let first = try await server.admin.get(path)
      let tag = try #require(first.headers.first(name: "ETag"))
      for known in [tag, "W/" + tag, "\"other\", " + tag] {
        let again = try await server.admin.with("If-None-Match", known).get(path)
        #expect(again.status == 304)
        #expect(again.body.isEmpty)
        #expect(again.headers.first(name: "ETag") == tag)
      }
      let other = try await server.admin.with("If-None-Match", "\"other\"").get(path)
      #expect(other.status == 200)
      #expect(other.body == first.body)
    }
  }

  static let documents: [(path: String, accept: String, status: Int)] = [
    ("/openapi/v3/apis/apps/v1?hash=0", "", 301), ("/openapi/v3/apis/apps/v1?hash=", "", 200),
    ("/openapi/v3/apis/apps/v1", "text/html", 406), ("/openapi/v3/apis/apps/v1", "*/*", 200),
    ("/openapi/v3/apis/none/v1", "", 404), ("/openapi/v2", "text/html", 406),
    ("/openapi/v3/version", openAPIProtobuf, 200),
    ("/openapi/v3/apis/apps/v1", openAPIProtobuf, 200),
  ]

  static let openAPIProtobuf = "application/com.github.proto-openapi.spec.v3.v1.0+protobuf"

  /// `@` has been the separator once.
  private static let openAPIForms = [
    (openAPIProtobuf, true), (openAPIProtobuf + ", application/json", true),
    (openAPIProtobuf + ";q=0.5, application/json", false), ("application/*", false),
    ("application/com.github.proto-openapi.spec.v3@v1.0+protobuf", true),
  ]

  @Test func documentsInProtobuf() async throws {
    try await TestServer.run { server in
      for (accept, isProtobuf) in Self.openAPIForms {
        let answer = try await server.admin.with("Accept", accept).get("/openapi/v3/apis/apps/v1")
        #expect(
          answer.headers["Content-Type"]
            == [isProtobuf ? Self.openAPIProtobuf : "application/json"], "\(accept)")
        // Field 1 is the version, in five bytes.
        #expect(
          answer.body.starts(with: isProtobuf ? [0x0A, 5] : Array("{".utf8)), "\(accept)")
      }
    }
  }

  /// Of servers whose documents differ each would send a client back to the other.
  @Test func aClientWithAnOldHashIsSentOnOnce() async throws {
    try await TestServer.run { server in
      let path = "/openapi/v3/apis/apps/v1"
      let answer = try await server.admin.get(path + "?hash=0&timeout=32s")
      #expect(answer.headers["Location"] == [path])
    }
  }

  @Test func documentsInOtherFormsOrFromBefore() async throws {
    try await TestServer.run { server in
      for (path, accept, status) in Self.documents {
        let client = accept.isEmpty ? server.admin : server.admin.with("Accept", accept)
        let answer = try await client.get(path)
        #expect(answer.status == status, "\(path) \(accept)")
        #expect(answer.body.isEmpty == (status != 200), "\(path) \(accept)")
        guard status == 301 else { continue }
        let address = try #require(answer.headers.first(name: "Location"))
        #expect(try await client.get(address).status == 200, "\(address)")
      }
    }
  }

  @Test func discoveryMayBeKept() async throws {
    try await TestServer.run { server in
      let client = server.admin.with("Accept", "application/json" + Discovery.aggregatedParameters)
      for path in ["/api", "/apis"] {
        let answer = try await client.get(path)
        #expect(answer.headers["Cache-Control"] == ["public"])
        let tag = try #require(answer.headers.first(name: "ETag"))
        #expect(try await client.with("If-None-Match", tag).get(path).status == 304)
      }
      let plain = try await server.admin.get("/apis")
      #expect(plain.headers["Cache-Control"] == ["no-cache, private"])
    }
  }

  /// As the typed clients of Go send them.
  @Test func deletionsTakeOptionsInProtobuf() async throws {
    try await TestServer.run { server in
      let map: JSONValue = [
        "apiVersion": "v1", "kind": "ConfigMap", "metadata": ["name": "a"],
      ]
      #expect(try await server.admin.send(.POST, ObjectTests.path, map).status == 201)
      for (policy, status) in [("Sideways", 422), ("Background", 200)] {
        let options = try ProtobufEncoder().encode([
          "apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": .string(policy),
        ])
        let answer = try await server.admin.send(
          .DELETE, ObjectTests.path + "/a", bytes: try #require(options),
          contentType: "application/vnd.kubernetes.protobuf")
        #expect(answer.status == status, "\(answer.text)")
      }
    }
  }

  @Test func whatIsStoredNowhereIsNoTable() async throws {
    try await TestServer.run { server in
      let table = server.admin.with("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io")
      let review: JSONValue = [
        "apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
        "spec": ["resourceAttributes": ["verb": "get", "resource": "pods"]],
      ]
      let refused = try await table.send(
        .POST, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", review)
      #expect(refused.status == 406)
    }
  }

  @Test func tablesOfAWatchNameTheirColumnsOnce() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let list = try await admin.get(ObjectTests.path)
      let path = ObjectTests.path + "?watch=true&resourceVersion=\(list.json.resourceVersion)"
      let table = admin.with("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io")
      let watches = [try await table.open(.GET, path), try await table.open(.GET, path)]
      for name in ["a", "b"] {
        _ = try await admin.send(.POST, ObjectTests.path, ObjectTests.configMap(name))
      }
      for watch in watches {
        let first = try #require(try await watch.event()).object
        #expect(first["columnDefinitions"]?.arrayValue?.count == 3)
        #expect(first["rows"]?[0]?["cells"]?[0] == "a")
        let second = try #require(try await watch.event()).object
        #expect(second["columnDefinitions"] == JSONValue.null)
        #expect(second["rows"]?[0]?["cells"]?[0] == "b")
        watch.close()
      }
    }
  }
}
