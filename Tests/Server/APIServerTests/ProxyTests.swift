import ClusterConfiguration
import Foundation
import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

/// Requests that are passed on to pods, services and nodes.
@Suite struct ProxyTests {
  private static let core = "/api/v1/namespaces/default"

  /// Makes a pod that runs at `backend`, and a Service with its endpoints.
  private static func makeObjects(_ backend: TestBackend, _ server: TestServer) async throws {
    let address = try TestBackend.address()
    let admin = server.admin
    var pod = KindTests.pod("web")
    pod.set(
      [["name": "web", "image": "i", "ports": [["containerPort": JSONValue(backend.port)]]]],
      at: "spec", "containers")
    pod.set("n1", at: "spec", "nodeName")
    #expect(try await admin.send(.POST, core + "/pods", pod).status == 201)
    let status: JSONValue = [
      "status": ["podIP": .string(address), "podIPs": [["ip": .string(address)]]]
    ]
    #expect(
      try await admin.send(
        .PATCH, core + "/pods/web/status", status, contentType: "application/merge-patch+json"
      ).status == 200)
    let service = KindTests.service(
      "web", ["ports": [["name": "http", "port": 80, "targetPort": JSONValue(backend.port)]]])
    #expect(try await admin.send(.POST, core + "/services", service).status == 201)
    let slice: JSONValue = [
      "apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice",
      "metadata": ["name": "web-1", "labels": ["kubernetes.io/service-name": "web"]],
      "addressType": "IPv4", "ports": [["name": "http", "port": JSONValue(backend.port)]],
      "endpoints": [
        ["addresses": ["192.0.2.77"], "conditions": ["ready": false]],
        // No pod: nothing that this server should reach for anybody.
        ["addresses": ["192.0.2.78"], "conditions": ["ready": true]],
        [
          "addresses": [.string(address)], "conditions": ["ready": true],
          "targetRef": ["kind": "Pod", "namespace": "default", "name": "web"],
        ],
      ],
    ]
    let made = try await admin.send(
      .POST, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice)
    #expect(made.status == 201, "\(made.message)")
  }

  private static func with(
    _ answer: @escaping TestBackend.Answer,
    body: (TestServer, TestBackend) async throws -> Void
  ) async throws {
    try await TestServer.run { server in
      try await TestBackend.run(answer) { backend in
        try await makeObjects(backend, server)
        try await body(server, backend)
      }
    }
  }

  @Test func podsAndServicesAreReachedByNameAndPort() async throws {
    let answer: TestBackend.Answer = { head, body in
      TestBackend.response(
        String(head.prefix { !$0.isNewline }) + "|" + String(decoding: body, as: UTF8.self))
    }
    try await Self.with(answer) { server, backend in
      let admin = server.admin
      let port = backend.port
      for name in [
        "pods/web", "pods/web:\(port)", "pods/http:web:\(port)", "services/web:http",
        "services/web:80", "services/:web:http",
      ] {
        let answer = try await admin.get("\(Self.core)/\(name)/proxy/a%20b//c/?watch=1&dryRun=x")
        #expect(
          answer.text == "GET /a%20b//c/?watch=1&dryRun=x HTTP/1.1|", "\(name): \(answer.text)")
      }
      for method in [HTTPMethod.POST, .PUT, .PATCH, .DELETE, .OPTIONS] {
        let answer = try await admin.send(
          method, Self.core + "/pods/web/proxy/x", bytes: Array("body".utf8))
        #expect(answer.text == "\(method) /x HTTP/1.1|body")
      }
      let path = Self.core + "/pods/web/proxy/x"
      #expect(try await admin.sendHTTP2(.GET, path).text == "GET /x HTTP/1.1|")
      // More than a stream's window. The test's server knows no chunks, so it tells its length.
      let long = [UInt8](repeating: 0x61, count: 4 << 20)
      let sized = admin.with("Content-Length", String(long.count))
      #expect(
        try await sized.sendHTTP2(.POST, path, bytes: long).body
          == Array("POST /x HTTP/1.1|".utf8) + long)
      for (name, code, message) in [
        ("services/web:81", 503, "no service port 81 found for service \"web\""),
        ("services/web:other", 503, "no endpoints available for service \"web:other\""),
        ("services/ftp:web:80", 400, "invalid service request \"ftp:web:80\""),
        ("pods/none", 404, "pods \"none\" not found"),
      ] {
        let answer = try await admin.get("\(Self.core)/\(name)/proxy/")
        #expect(answer.status == code && answer.message == message, "\(answer.text)")
      }
      let slashless = try await admin.get(Self.core + "/pods/web/proxy?a=b")
      #expect(slashless.status == 301)
      #expect(slashless.headers["location"] == [Self.core + "/pods/web/proxy/?a=b"])
      let written = try await admin.sendHTTP2(.PATCH, Self.core + "/pods/web/proxy?a=b")
      #expect(written.text == "PATCH /?a=b HTTP/1.1|", "only pages have links")
    }
  }

  @Test func aServiceWithoutEndpointsIsNotReached() async throws {
    try await TestServer.run { server in
      let admin = server.admin
      let service = KindTests.service("s")
      #expect(try await admin.send(.POST, Self.core + "/services", service).status == 201)
      let path = Self.core + "/services/s:80/proxy/"
      #expect(try await admin.get(path).message == "services \"s\" not found")
      let slice: JSONValue = [
        "metadata": ["name": "s-1", "labels": ["kubernetes.io/service-name": "s"]],
        "addressType": "IPv4", "endpoints": [],
      ]
      _ = try await admin.send(
        .POST, "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices", slice)
      #expect(try await admin.get(path).message == "no endpoints available for service \"s\"")
      // What has its name goes with it.
      let endpoints: JSONValue = ["metadata": ["name": "s"]]
      #expect(try await admin.send(.POST, Self.core + "/endpoints", endpoints).status == 201)
      _ = try await admin.send(.DELETE, Self.core + "/services/s")
      #expect(try await admin.get(Self.core + "/endpoints/s").status == 404)
    }
  }

  @Test func aDeadBackendIsUnavailable() async throws {
    try await TestServer.run { server in
      try await TestBackend.run({ _, _ in [] }) { backend in
        try await Self.makeObjects(backend, server)
      }
      let answer = try await server.admin.get(Self.core + "/pods/web/proxy/")
      #expect(answer.status == 503 && answer.reason == "ServiceUnavailable")
      #expect(answer.message.hasPrefix("error trying to reach service: dial tcp "))
      #expect(answer.message.hasSuffix("connect: connection refused"))
    }
  }

  @Test func whatTheClientTellsTheServerStaysWithIt() async throws {
    let answer: TestBackend.Answer = { head, _ in
      TestBackend.response(
        head.contains("GET /moved") ? "" : #"<a href="/x">"#,
        status: head.contains("GET /moved") ? "302 Found" : "200 OK",
        headers: [
          "Content-Type: text/html; charset=utf-8", "Connection: close",
          "Access-Control-Allow-Origin: *",
        ] + (head.contains("GET /moved") ? ["Location: /there"] : []))
    }
    try await Self.with(answer) { server, backend in
      let client = server.admin.with("Authorization", "Bearer secret").with("X-Mine", "1")
        .with("X-Forwarded-For", "192.0.2.9")
      let prefix = Self.core + "/services/web:80/proxy"
      let page = try await client.get(prefix + "/page")
      #expect(page.text == "<a href=\"\(prefix)/x\">")
      #expect(page.headers["access-control-allow-origin"].isEmpty)
      let moved = try await client.get(prefix + "/moved")
      #expect(moved.status == 302 && moved.headers["location"] == [prefix + "/there"])
      let head = try #require(backend.requests.first).lowercased()
      #expect(!head.contains("secret"))
      for line in ["x-mine: 1", "x-forwarded-for: 192.0.2.9, 127.0.0.1"] {
        #expect(head.contains("\r\n" + line), "\(head)")
      }
      #expect(head.contains("x-forwarded-uri: \(prefix)/page"))
    }
  }

  /// More than may wait in the server for either side, and more than a request may have that is
  /// read whole.
  @Test func largeBodiesPassBothWays() async throws {
    let size = 24 << 20
    let answer: TestBackend.Answer = { head, body in
      let length = Array("HTTP/1.1 200 OK\r\nContent-Length: \(body.count)\r\n\r\n".utf8)
      return length + body
    }
    try await Self.with(answer) { server, _ in
      let bytes = (0..<size).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 4) }
      let stream = try await server.admin.open(
        .POST, Self.core + "/pods/web/proxy/", bytes: bytes)
      defer { stream.close() }
      #expect(try await stream.head().status == .ok)
      stream.pauseReading()
      // Whatever else the server does meanwhile, it must keep the rest at the backend.
      for _ in 0..<20 { _ = try await server.admin.get("/version") }
      stream.resumeReading()
      var answer: [UInt8] = []
      while let chunk = try await stream.next() { answer += chunk }
      #expect(answer == bytes)
    }
  }

  @Test func anUpgradedConnectionCarriesBytes() async throws {
    let agreement =
      "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n"
    let answer: TestBackend.Answer = { _, _ in Array((agreement + "first ").utf8)
    }
    try await Self.with(answer) { server, _ in
      let answer = try await server.admin.talk(
        "GET \(Self.core)/pods/web/proxy/ HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n"
          + "Upgrade: test\r\n\r\n", until: "first ", then: "second", until: "SECOND")
      #expect(answer.hasPrefix("HTTP/1.1 101 Switching Protocols\r\n"))
      #expect(answer.hasSuffix("\r\n\r\nfirst SECOND"))
    }
  }

  // MARK: Kubelets

  static func makeNode(
    _ kubelet: TestBackend, _ server: TestServer, name: String = "n1", version: String = "",
    address: String = "127.0.0.1"
  ) async throws {
    let node: JSONValue = [
      "apiVersion": "v1", "kind": "Node", "metadata": ["name": .string(name)],
      "status": [
        "addresses": [["type": "InternalIP", "address": .string(address)]],
        "nodeInfo": ["kubeletVersion": .string(version)],
        "daemonEndpoints": ["kubeletEndpoint": ["Port": JSONValue(kubelet.port)]],
      ],
    ]
    #expect(try await server.admin.send(.POST, "/api/v1/nodes", node).status == 201)
  }

  @Test func aNodesProxyIsItsKubelet() async throws {
    try await TestServer.run { server in
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key),
        { head, _ in TestBackend.response(String(head.prefix { !$0.isNewline })) }
      ) { kubelet in
        try await Self.makeNode(kubelet, server, address: TestBackend.address())
        for name in ["n1", "n1:\(kubelet.port)", "https:n1:\(kubelet.port)"] {
          let answer = try await server.admin.get("/api/v1/nodes/\(name)/proxy/healthz")
          #expect(answer.text == "GET /healthz HTTP/1.1")
        }
      }
    }
  }

  @Test func streamsIntoPodsGoToTheKubelet() async throws {
    // Whoever serves a stream may speak first, in one breath with the agreement.
    let agreement =
      "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: SPDY/3.1\r\n\r\nfirst "
    try await TestServer.run { server in
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key), { _, _ in Array(agreement.utf8) }
      ) { kubelet in
        try await Self.makeNode(kubelet, server)
        let admin = server.admin
        var pod = KindTests.pod("a")
        #expect(try await admin.send(.POST, Self.core + "/pods", pod).status == 201)
        let homeless = try await admin.send(.POST, Self.core + "/pods/a/exec?command=ls")
        #expect(homeless.status == 400)
        #expect(homeless.message == "pod a does not have a host assigned")
        pod = KindTests.pod("b")
        pod.set("n1", at: "spec", "nodeName")
        #expect(try await admin.send(.POST, Self.core + "/pods", pod).status == 201)
        let plain = try await admin.send(.POST, Self.core + "/pods/b/exec?command=ls")
        #expect(plain.status == 400 && plain.message == "Upgrade request required")
        let container = try #require(
          pod.at("spec", "containers")?.arrayValue?.first?["name"]?.stringValue)
        for (asked, target) in [
          (
            "exec?command=echo&command=a%20b&stdin=true&stdout=true&tty=false",
            "/exec/default/b/\(container)?command=echo&command=a%20b&input=1&output=1"
          ),
          ("attach?stderr=1&tty=1", "/attach/default/b/\(container)?error=1&tty=1"),
          ("portforward", "/portForward/default/b?"),
        ] {
          let answer = try await admin.talk(
            "POST \(Self.core)/pods/b/\(asked) HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n"
              + "Upgrade: SPDY/3.1\r\nContent-Length: 0\r\n\r\n", until: "first ",
            then: "hello", until: "HELLO")
          #expect(answer.hasPrefix("HTTP/1.1 101"))
          #expect(answer.hasSuffix("\r\n\r\nfirst HELLO"))
          #expect(kubelet.requests.last?.hasPrefix("POST \(target) HTTP/1.1") ?? false)
        }
      }
      // Nobody is there any more.
      let gone = try await server.admin.with("Connection", "Upgrade").with("Upgrade", "SPDY/3.1")
        .send(.POST, Self.core + "/pods/b/exec?command=ls")
      #expect(gone.status == 500 && gone.message.hasPrefix("error dialing backend: dial tcp"))
    }
  }
}

extension TestClient {
  /// Says something over TLS, waits for an answer, says more, and returns all that came.
  func talk(_ first: String, until: String, then second: String, until end: String) async throws
    -> String
  {
    let stream = try await openRaw()
    defer { stream.close() }
    var answer = ""
    for (words, awaited) in [(first, until), (second, end)] {
      stream.send(Array(words.utf8))
      while !answer.contains(awaited), let chunk = try await stream.next() {
        answer += String(decoding: chunk, as: UTF8.self)
      }
    }
    return answer
  }
}
