import ClusterConfiguration
import JSONDocument
import Testing

@testable import APIRegistry
@testable import APIServer

/// The limits on where a proxied request goes and on the credentials that it carries.
@Suite struct ProxyGuardTests {
  private static let pods = "/api/v1/namespaces/default/pods"

  private static func makePod(on node: String, _ server: TestServer) async throws {
    var pod = KindTests.pod(node)
    pod.set(.string(node), at: "spec", "nodeName")
    try #require(try await server.admin.send(.POST, pods, pod).status == 201)
  }

  @Test(arguments: [
    ("10.1.2.3", true), ("2001:db8::1", true), ("::ffff:10.1.2.3", true), ("127.0.0.1", false),
    ("127.9.9.9", false), ("0.0.0.0", false), ("169.254.7.7", false), ("224.0.0.1", false),
    ("255.255.255.255", false), ("::", false), ("::1", false), ("fe80::1", false),
    ("::ffff:127.0.0.1", false), ("::ffff:7f00:1", false), ("::ffff:0.0.0.0", false),
    ("127.1", false), ("", false),
  ])
  func onlyGlobalUnicastAddressesAreAllowed(address: String, isAllowed: Bool) {
    #expect(ProxyAddress.isAllowed(address) == isAllowed)
  }

  @Test func nodeProxyRejectsEverySpellingOfLoopback() async throws {
    try await TestServer.run { server in
      let keys = (server.keys.api.certificate, server.keys.api.key)
      try await TestBackend.run(keys: keys, { _, _ in TestBackend.response("ok") }) { kubelet in
        let addresses = ["127.0.0.1", "localhost", "127.1", "2130706433", "::ffff:127.0.0.1"]
        for (index, address) in addresses.enumerated() {
          try await ProxyTests.makeNode(kubelet, server, name: "n\(index)", address: address)
          for target in ["n\(index)", "https:n\(index):0\(kubelet.port)"] {
            let response = try await server.admin.get("/api/v1/nodes/\(target)/proxy/healthz")
            #expect(response.message == "address not allowed", "\(address) as \(target)")
          }
        }
        #expect(kubelet.requests.isEmpty)
      }
    }
  }

  @Test func slicesOfNamesGiveNoEndpoints() {
    let slice: JSONValue = [
      "addressType": "FQDN", "ports": [["port": 443]], "endpoints": [["addresses": ["127.0.0.1"]]],
    ]
    #expect(ServiceEndpoints(slices: [slice], port: "").ready.isEmpty)
  }

  /// The version decides whether the CA is checked, and the node reports it.
  @Test(arguments: ["v1.36.2+taffrail", "v1.36.2"])
  func aNodeCannotNameTheKubeletOfAnother(version: String) async throws {
    try await TestServer.run { server in
      let serving = try server.credential(commonName: "system:node:victim")
      try await TestBackend.run(
        keys: (serving.certificate, serving.key), { _, _ in TestBackend.response("ok") }
      ) { kubelet in
        for name in ["victim", "liar"] {
          try await ProxyTests.makeNode(
            kubelet, server, name: name, version: version, address: TestBackend.address())
          try await Self.makePod(on: name, server)
        }
        for path in ["/api/v1/nodes/liar/proxy/pods", Self.pods + "/liar/log"] {
          let response = try await server.admin.get(path)
          #expect(response.message.contains(#"not for node "liar""#), "\(response.text)")
        }
        #expect(kubelet.requests.isEmpty)
        for path in ["/api/v1/nodes/victim/proxy/pods", Self.pods + "/victim/log"] {
          #expect(try await server.admin.get(path).text == "ok")
        }
      }
    }
  }

  @Test func aKubeletCannotRedirectAnExec() async throws {
    let moved = TestBackend.response("", status: "302 Found", headers: ["Location: /elsewhere"])
    try await TestServer.run { server in
      let keys = (server.keys.api.certificate, server.keys.api.key)
      try await TestBackend.run(keys: keys, { _, _ in moved }) { kubelet in
        try await ProxyTests.makeNode(kubelet, server)
        try await Self.makePod(on: "n1", server)
        let response = try await server.admin.with("Connection", "Upgrade")
          .with("Upgrade", "SPDY/3.1").send(.POST, Self.pods + "/n1/exec?command=ls&stdout=true")
        #expect(response.status == 500 && response.headers["location"].isEmpty)
        #expect(response.message.hasSuffix("invalid upgrade response: status code 302"))
      }
    }
  }

  @Test func theKubeletClientIsAuthorizedForKubeletsAlone() async throws {
    try await TestServer.run { server in
      func isAllowed(_ verb: String, _ resource: String, _ subresource: String) async throws -> Bool
      {
        let attributes: JSONValue = [
          "verb": .string(verb), "resource": .string(resource), "subresource": .string(subresource),
        ]
        let review = try await server.admin.send(
          .POST, "/apis/authorization.k8s.io/v1/subjectaccessreviews",
          [
            "apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview",
            "spec": ["user": .string(KubeletIdentity.client), "resourceAttributes": attributes],
          ])
        return review.json.at("status", "allowed") == true
      }
      for subresource in ["proxy", "stats", "metrics", "log", "pods", "healthz", "configz"] {
        let reachesKubelet = try await isAllowed("create", "nodes", subresource)
        #expect(reachesKubelet, "\(subresource)")
      }
      let readsSecrets = try await isAllowed("get", "secrets", "")
      #expect(!readsSecrets)
    }
  }

  @Test func theAPIRejectsTheKubeletClientCertificate() async throws {
    try await TestServer.run { server in
      let earlier = try server.credential(
        commonName: KubeletIdentity.client, organization: "system:masters")
      for credential in [server.keys.kubeletClient, earlier] {
        let response = try await server.client(with: credential).get("/api/v1/nodes")
        #expect(response.status == 401)
      }
    }
  }
}
