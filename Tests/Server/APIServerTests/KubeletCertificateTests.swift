import ClusterConfiguration
import Testing

@testable import APIRegistry
@testable import APIServer

/// By what kubelets are trusted.
@Suite struct KubeletCertificateTests {
  @Test func onlyItsOwnAgentsMustShowACertificateOfTheCluster() async throws {
    try await TestServer.run { server in
      let stranger = try StandalonePKI.ensure(
        directory: server.folder + "/stranger", hosts: ["127.0.0.1"])
      try await TestBackend.run(
        keys: (stranger.api.certificate, stranger.api.key), { _, _ in TestBackend.response("ok") }
      ) { kubelet in
        for (name, version, isTaken) in [
          ("upstream", "v1.34.3", true), ("own", "v1.36.2+taffrail", false), ("silent", "", false),
        ] {
          try await ProxyTests.makeNode(
            kubelet, server, name: name, version: version, address: TestBackend.address())
          let answer = try await server.admin.get("/api/v1/nodes/\(name)/proxy/healthz")
          #expect((answer.status == 200) == isTaken, "\(name): \(answer.status)")
        }
      }
    }
  }
}
