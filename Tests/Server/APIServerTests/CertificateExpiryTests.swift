import ChildProcesses
import Foundation
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import ClusterConfiguration

@Suite struct CertificateExpiryTests {
  /// Reissues the certificate `name` so that it expires `seconds` from now.
  @discardableResult
  private func issue(
    _ name: String, _ profile: CertificateProfile, expiringIn seconds: TimeInterval,
    on server: TestServer
  ) throws -> Credential {
    let directory = server.folder + "/pki"
    let authority = try KeyFolder(path: directory, now: Date())
      .authority("ca", commonName: "taffrail-ca")
    try? FileManager.default.removeItem(atPath: "\(directory)/\(name).crt")
    return try KeyFolder(path: directory, now: Date() + seconds - 3600, lifetimeSeconds: 3600)
      .credential(name, profile, by: authority)
  }

  @Test func openHTTP2ConnectionIsRejectedOnceItsCertificateExpires() async throws {
    try await TestServer.run { server in
      // The lifetime doubles if other tests delay the first request beyond it.
      for seconds in [3.0, 6, 12, 24, 48, 96] {
        let expiry = Date() + seconds
        try issue("admin", .admin, expiringIn: seconds, on: server)
        let expired = ContinuousClock.now + .seconds(seconds + 2)
        let connection = try await server.admin.openHTTP2()
        defer { connection.close() }
        let first = try await connection.send(.GET, "/api/v1/namespaces")
        if first.status == 401, Date() > expiry - 1 { continue }
        #expect(first.status == 200)
        try await Task.sleep(until: expired)
        #expect(try await connection.send(.GET, "/api/v1/namespaces").status == 401)
        return
      }
      Issue.record("no request arrived before its certificate expired")
    }
  }

  @Test func readinessFollowsTheServingCertificate() async throws {
    try await TestServer.run { server in
      let profile = CertificateProfile.apiServer(hosts: ["127.0.0.1"])
      let connection = try await server.admin.openHTTP2()
      defer { connection.close() }
      #expect(try await connection.send(.GET, "/readyz").status == 200)

      try issue("api", profile, expiringIn: -10, on: server)
      let ready = try await connection.send(.GET, "/readyz")
      #expect(ready.status == 500 && ready.text.contains("[-]serving-certificate failed"))
      #expect(try await connection.send(.GET, "/livez").status == 200)
      await #expect(throws: (any Error).self) { try await server.admin.get("/livez") }

      try issue("api", profile, expiringIn: 3600, on: server)
      #expect(try await server.admin.get("/readyz").status == 200)
    }
  }

  @Test func certificateWithTheWrongKeyIsNotServed() async throws {
    try await TestServer.run { server in
      let other = try issue("other", .apiServer(hosts: []), expiringIn: 3600, on: server)
      try AtomicFile.write(
        try String(contentsOfFile: other.certificate, encoding: .utf8),
        to: server.keys.api.certificate, mode: 0o644)
      #expect(try await server.admin.get("/readyz").status == 200)
    }
  }

  /// The aggregation client gets its front-proxy certificate from the same `TLSContexts`.
  @Test func outboundClientCertificateIsReloaded() async throws {
    try await TestServer.run { server in
      try await TestBackend.run(
        keys: (server.keys.api.certificate, server.keys.api.key),
        clientAuthority: server.keys.authority, { _, _ in TestBackend.response("ok") },
        body: { kubelet in
          try await ProxyTests.makeNode(kubelet, server, address: TestBackend.address())
          for seconds in [3600.0, -10, 3600] {
            try issue(
              "kube-apiserver-kubelet-client", .kubeletClient, expiringIn: seconds, on: server)
            let response = try await server.admin.get("/api/v1/nodes/n1/proxy/healthz")
            #expect((response.status == 200) == (seconds > 0), "\(response.text)")
          }
        })
    }
  }
}
