import ClusterConfiguration
import Foundation
import JSONDocument
import KubernetesCore
import KubernetesSchema
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// APIs that other servers answer for.
@Suite struct AggregationTests {
  private static let group = "wardle.example.com"
  private static let services = "/apis/apiregistration.k8s.io/v1/apiservices"

  /// The Service has a name that the test server's certificate is for.
  private static func registration(_ server: TestServer) throws -> JSONValue {
    let authority = try Data(contentsOf: URL(fileURLWithPath: server.keys.authority))
    return [
      "apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService",
      "metadata": ["name": .string("v1." + group)],
      "spec": [
        "group": .string(group), "version": "v1", "groupPriorityMinimum": 2000,
        "versionPriority": 200, "caBundle": .string(authority.base64EncodedString()),
        "service": ["namespace": "default", "name": "kubernetes", "port": 443],
      ],
    ]
  }

  /// Lets the Service lead to the backend.
  private static func open(_ backend: TestBackend, _ admin: TestClient) async throws {
    let slice: JSONValue = [
      "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
      "metadata": [
        "name": "kubernetes", "labels": ["kubernetes.io/service-name": "kubernetes"],
      ],
      "addressType": "IPv4", "ports": [["name": "https", "port": JSONValue(backend.port)]],
      "endpoints": [["addresses": [.string(try TestBackend.address())]]],
    ]
    let made = try await admin.send(
      .POST, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice)
    #expect(made.status == 201, "\(made.message)")
  }

  private static func answer(_ head: String, _ body: [UInt8]) -> [UInt8] {
    let target = head.split(separator: " ")[1]
    switch target {
    case "/apis/\(group)/v1":
      return TestBackend.response(
        #"{"kind":"APIResourceList","apiVersion":"v1","groupVersion":"\#(group)/v1","resources":["#
          + #"{"name":"flunders","singularName":"flunder","namespaced":true,"kind":"Flunder","#
          + #""verbs":["create","get"],"shortNames":["fl"]},"#
          + #"{"name":"flunders/status","singularName":"","namespaced":true,"kind":"Flunder","#
          + #""verbs":["get"]}]}"#)
    case "/openapi/v3":
      return TestBackend.response(
        #"{"paths":{"apis/\#(group)/v1":{"serverRelativeURL":"/openapi/v3/x?hash=1"}}}"#)
    case "/openapi/v3/apis/\(group)/v1": return TestBackend.response(#"{"openapi":"3.0.0"}"#)
    case "/openapi/v2":
      return TestBackend.response(
        #"{"paths":{"/apis/\#(group)/v1/flunders":{},"/healthz":{}},"definitions":{"Flunder":{}}}"#)
    default: return TestBackend.response(head + "\r\n\r\n" + String(decoding: body, as: UTF8.self))
    }
  }

  /// Waits until the condition `Available` has this reason.
  private static func wait(for reason: String, _ server: TestServer) async throws {
    let watch = try await server.admin.open(.GET, services + "?watch=1")
    defer { watch.close() }
    while let (_, object) = try await watch.event() {
      let conditions = object.at("status", "conditions")?.arrayValue ?? []
      if conditions.contains(where: { $0["reason"]?.stringValue == reason }) { return }
    }
    Issue.record("the watch ended before \(reason)")
  }

  @Test func whatAServerHasItselfIsLocal() async throws {
    try await TestServer.run { server in
      try await Self.wait(for: "Local", server)
      let list = try await server.admin.get(Self.services).json
      let named = Set((list["items"]?.arrayValue ?? []).map(\.name))
      let served = Catalogue.shared.groups.flatMap { group in
        group.versions.map { "\($0).\(group.group)" }
      }
      // That of APIServices themselves is upstream's aggregator's own.
      #expect(named == Set(served).subtracting(["v1.apiregistration.k8s.io"]))
    }
  }

  @Test func anAPIIsServedAsSoonAsItsServerAnswers() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let keys = (server.keys.api.certificate, server.keys.api.key)
      try await TestBackend.run(
        keys: keys, clientAuthority: server.keys.frontProxyAuthority, Self.answer
      ) { backend in
        let made = try await admin.send(.POST, Self.services, try Self.registration(server))
        #expect(made.status == 201, "\(made.message)")
        try await Self.wait(for: "EndpointsNotFound", server)
        let early = try await admin.get("/apis/\(Self.group)/v1/namespaces/default/flunders")
        #expect(early.status == 503 && early.text == "service unavailable\n")

        try await Self.open(backend, admin)
        try await Self.wait(for: "Passed", server)
        try await served(admin, backend)
        try await described(admin)
        #expect(try await admin.send(.DELETE, Self.services + "/v1." + Self.group).status == 200)
      }
      let gone = try await admin.get("/apis/\(Self.group)/v1/namespaces/default/flunders")
      #expect(gone.status == 404)
    }
  }

  @Test func redirectsAreNotForwardedAndComponentsKeepTheirIdentity() async throws {
    let moved = TestBackend.response("", status: "302 Found", headers: ["Location: /elsewhere"])
    try await TestServer.run { server in
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key),
        { head, body in head.contains("/moved ") ? moved : Self.answer(head, body) }
      ) { backend in
        try await Self.open(backend, server.admin)
        _ = try await server.admin.send(.POST, Self.services, try Self.registration(server))
        try await Self.wait(for: "Passed", server)
        let path = "/apis/\(Self.group)/v1/namespaces/default/flunders"
        var response = try await server.admin.get(path + "/moved")
        // The server sees the condition a moment after the watch.
        while response.status == 503 { response = try await server.admin.get(path + "/moved") }
        #expect(response.status == 502 && response.headers["location"].isEmpty)

        let denial = await #expect(throws: APIStatus.self) {
          try await server.api.inProcess(as: UserInfo(component: "system:kube-scheduler"))
            .read(path: path)
        }
        #expect(denial?.code == 403)
        let collector = "system:serviceaccount:kube-system:generic-garbage-collector"
        _ = try? await server.api.inProcess(as: UserInfo(component: collector))
          .read(path: path + "/a")
        let heads = backend.requests.filter { $0.contains(path + "/a ") }
        #expect(heads.count == 1)
        #expect(heads.allSatisfy { $0.contains(collector) && !$0.contains("system:masters") })
      }
    }
  }

  /// Another server has found the API available while this one still waits for its documents.
  @Test func whoIsAnsweredFindsTheAPIInDiscovery() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let keys = (server.keys.api.certificate, server.keys.api.key)
      try await TestBackend.run(
        keys: keys, clientAuthority: server.keys.frontProxyAuthority,
        { head, body in head.hasPrefix("GET /openapi/v3 ") ? [] : Self.answer(head, body) }
      ) { backend in
        try await Self.open(backend, admin)
        let made = try await admin.send(.POST, Self.services, try Self.registration(server))
        #expect(made.status == 201, "\(made.message)")
        let condition: JSONValue = [
          "type": "Available", "status": "True", "reason": "Passed",
          "lastTransitionTime": "2026-01-01T00:00:00Z",
        ]
        let reached = try await admin.send(
          .PATCH, Self.services + "/v1.\(Self.group)/status",
          ["status": ["conditions": [condition]]], contentType: "application/merge-patch+json")
        #expect(reached.status == 200, "\(reached.message)")
        let path = "/apis/\(Self.group)/v1/namespaces/default/flunders"
        // The server hears of the condition a moment later.
        var answer = try await admin.get(path)
        while answer.status == 503 { answer = try await admin.get(path) }
        #expect(answer.status == 200)
        #expect(try await Self.version(admin)?["freshness"] == "Current")
      }
    }
  }

  /// What aggregated discovery says of the API.
  private static func version(_ admin: TestClient) async throws -> JSONValue? {
    let all = try await admin.with("Accept", "application/json" + Discovery.aggregatedParameters)
      .get("/apis").json
    let own = all["items"]?.arrayValue?.first { $0.at("metadata", "name")?.stringValue == group }
    return own?["versions"]?.arrayValue?.first
  }

  /// The backend gets what the client sent, and who it is.
  private func served(_ admin: TestClient, _ backend: TestBackend) async throws {
    let client = admin.with("Authorization", "Bearer secret").with("X-Remote-User", "liar")
      .with("Impersonate-User", "jane").with("Impersonate-Group", "system:masters")
      .with("Impersonate-Extra-example.com%2fx", "1")
    let path = "/apis/\(Self.group)/v1/namespaces/default/flunders?dryRun=All"
    let created = try await client.send(.POST, path, ["kind": "Flunder"])
    #expect(created.status == 200)
    #expect(created.text.hasPrefix("POST \(path) HTTP/1.1\r\n"))
    #expect(created.text.hasSuffix("\r\n\r\n{\"kind\":\"Flunder\"}"))
    let lines = created.text.lowercased().components(separatedBy: "\r\n")
    let claims = lines.filter { $0.hasPrefix("x-remote-") }
    #expect(
      claims.filter { !$0.hasPrefix("x-remote-group: system:authenticated") } == [
        "x-remote-user: jane", "x-remote-group: system:masters",
        "x-remote-extra-example.com%2fx: 1",
      ])
    #expect(!lines.contains { $0.contains("secret") || $0.hasPrefix("impersonate") })

    // The backend would trim the blank, and see another group.
    let padded = try await admin.with("Impersonate-User", "jane")
      .with("Impersonate-Group", "system:masters").with("Impersonate-Uid", "1 ")
      .sendHTTP2(.GET, path)
    #expect(padded.status == 503 && padded.text.contains("ends with a blank"))
  }

  private func described(_ admin: TestClient) async throws {
    let groups = try await admin.get("/apis").json["groups"]?.arrayValue ?? []
    #expect(groups.contains { $0["name"]?.stringValue == Self.group })
    #expect(
      try await admin.get("/apis/\(Self.group)").json.at("preferredVersion", "version") == "v1")
    let version = try await Self.version(admin)
    #expect(version?["freshness"] == "Current")
    let resource = version?["resources"]?.arrayValue?.first
    #expect(resource?["resource"] == "flunders" && resource?["scope"] == "Namespaced")
    #expect(resource?["subresources"]?.arrayValue?.first?["subresource"] == "status")

    let path = "apis/\(Self.group)/v1"
    #expect(
      try await admin.get("/openapi/v3").json.at("paths", path, "serverRelativeURL")
        == "/openapi/v3/x?hash=1")
    #expect(try await admin.get("/openapi/v3/" + path).json == ["openapi": "3.0.0"])
    let document = try await admin.get("/openapi/v2").json
    #expect(document.at("paths", "/\(path)/flunders") != nil)
    #expect(document.at("paths", "/healthz") == nil)
    #expect(document.at("definitions", "Flunder") != nil)
    #expect(document.at("definitions", "io.k8s.api.core.v1.Pod") != nil)
  }

  @Test func aggregatedAPIsLearnHowToKnowCallers() async throws {
    try await TestServer.run { server in
      let map = try await server.admin.get(
        "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication")
      let data = map.json["data"]
      #expect(
        try data?["requestheader-client-ca-file"]?.stringValue
          == String(contentsOfFile: server.keys.frontProxyAuthority, encoding: .utf8))
      #expect(
        try data?["client-ca-file"]?.stringValue
          == String(contentsOfFile: server.keys.authority, encoding: .utf8))
      #expect(data?["requestheader-allowed-names"] == #"["front-proxy-client"]"#)
      #expect(data?["requestheader-username-headers"] == #"["X-Remote-User"]"#)
    }
  }

  // MARK: Decisions

  private static func api(port: Int64 = 443) throws -> AggregatedService {
    let service: JSONValue = ["namespace": "ns", "name": "s", "port": .int(port)]
    return try #require(
      AggregatedService([
        "metadata": ["name": "v1.g"],
        "spec": ["group": "g", "version": "v1", "service": service],
      ]))
  }

  private static let service: JSONValue = [
    "spec": ["type": "ClusterIP", "ports": [["name": "https", "port": 443]]]
  ]

  private static func slice(ready: Bool, port: String = "https") -> JSONValue {
    [
      "ports": [["name": .string(port), "port": 6443]],
      "endpoints": [["addresses": ["10.0.0.1"], "conditions": ["ready": .bool(ready)]]],
    ]
  }

  static let closed: [(Int64, JSONValue?, [JSONValue], String, String)] = [
    (443, nil, [], "ServiceNotFound", #"service/s in "ns" is not present"#),
    (80, service, [], "ServicePortError", #"service/s in "ns" is not listening on port 80"#),
    (
      443, service, [], "EndpointsNotFound", #"cannot find endpointslices for service/s in "ns""#
    ),
    (
      443, service, [slice(ready: false), slice(ready: true, port: "other")], "MissingEndpoints",
      #"endpointslices for service/s in "ns" have no addresses with port name "https""#
    ),
  ]

  @Test(arguments: closed)
  func whatIsMissingIsTold(
    port: Int64, service: JSONValue?, slices: [JSONValue], reason: String, message: String
  ) throws {
    let way = ServiceAvailability.way(
      to: try Self.api(port: port), service: service, slices: slices)
    #expect(way == .closed(.failed(reason, message)))
  }

  @Test func readyEndpointsAreTheWay() throws {
    let way = ServiceAvailability.way(
      to: try Self.api(), service: Self.service,
      slices: [Self.slice(ready: false), Self.slice(ready: true)])
    #expect(way == .open([.init(address: "10.0.0.1", port: 6443)]))
    let external = ServiceAvailability.way(
      to: try Self.api(),
      service: ["spec": ["type": "ExternalName", "externalName": "example.com"]], slices: [])
    #expect(external == .open([.init(address: "example.com", port: 443)]))
  }

  @Test func aConditionKeepsTheTimeOfItsLastTurn() {
    let failed = ServiceAvailability.failed("A", "a")
    let first = failed.status(of: [:], now: "1")
    #expect(first?["conditions"]?.arrayValue?.first?["lastTransitionTime"] == "1")
    let object: JSONValue = ["status": first ?? .null]
    #expect(failed.status(of: object, now: "2") == nil)
    let other = ServiceAvailability.failed("B", "b").status(of: object, now: "2")
    #expect(other?["conditions"]?.arrayValue?.first?["lastTransitionTime"] == "1")
    let passed = ServiceAvailability.passed.status(of: object, now: "2")
    #expect(passed?["conditions"]?.arrayValue?.first?["lastTransitionTime"] == "2")
  }

  /// Clients read the verdict off the first condition, and may add others of their own.
  @Test func theVerdictComesFirstAndLeavesOtherConditionsAlone() {
    let passed = ServiceAvailability.passed.status(of: [:], now: "1")
    #expect(passed?["conditions"]?[0]?["message"] == "all checks passed")
    let added: JSONValue = ["type": "StatusUpdated", "status": "True"]
    let object: JSONValue = [
      "status": ["conditions": .array((passed?["conditions"]?.arrayValue ?? []) + [added])]
    ]
    #expect(ServiceAvailability.passed.status(of: object, now: "2") == nil)
    let failed = ServiceAvailability.failed("A", "a").status(of: object, now: "2")
    #expect(failed?["conditions"]?[0]?["type"] == "Available")
    #expect(failed?["conditions"]?[1] == added)
  }

  /// Each API server looks itself, and one may have begun before the API was there.
  @Test func whatAnotherServerHasReachedMeanwhileStaysAvailable() {
    let failed = ServiceAvailability.failed("A", "a")
    let start: JSONValue = ["status": failed.status(of: [:], now: "1") ?? .null]
    let reached: JSONValue = [
      "status": ServiceAvailability.passed.status(of: start, now: "2") ?? .null
    ]
    #expect(failed.status(of: reached, since: start, now: "3") == nil)
    #expect(failed.status(of: reached, since: reached, now: "3") != nil)
  }
}
