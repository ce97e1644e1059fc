import Foundation
import TestSupport
import Testing

@testable import ClusterHarness

@Suite(.needsRunner) struct HostWatchTests {
  private static let path: String = "/taffrail/host/watch"
  private static let lastChunk: String = "\r\n0\r\n\r\n"

  @Test func aWatchNeedsTheSecretAndEndsWithTheEnrollmentOrTheServer() async throws {
    try await withHosts { folder, running in
      let (one, work) = (
        try LoopbackHost("one", 231, in: folder), try LoopbackHost("work", 232, in: folder)
      )
      try await one.initialize()
      running.append(try one.start())
      try await work.join(one.url, try await one.token()).expect(status: 0)
      let client = one.client()
      #expect(try await client.post(Self.path, "{").status == 400)
      #expect(try await client.post(Self.path, body(of: work, secretOf: one)).status == 403)

      let (own, worker) = (try await watch(one, at: client), try await watch(work, at: client))
      let record = "/api/v1/namespaces/kube-system/secrets/taffrail-host-work"
      _ = try await client.request(
        "PATCH", record, body: Array(#"{"metadata":{"labels":{"a":"b"}}}"#.utf8),
        contentType: "application/merge-patch+json")
      #expect(try await worker.receives(#""isSyncDue":true"#))
      #expect(try await client.request("DELETE", record).status == 200)
      #expect(try await worker.receives(Self.lastChunk))
      #expect(try await client.post(Self.path, body(of: work, secretOf: work)).status == 403)

      try await running[0].stop().expect(status: 0)
      _ = try await own.untilClosed()
    }
  }

  private func body(of host: LoopbackHost, secretOf owner: LoopbackHost) throws -> String {
    let secret = try String(contentsOfFile: owner.home + "/pki/host-secret", encoding: .utf8)
    return #"{"action":"sync","name":"\#(host.name)","secret":\#(secret.debugDescription)}"#
  }

  private func watch(_ host: LoopbackHost, at client: APIClient) async throws -> RawConnection {
    let body = try body(of: host, secretOf: host)
    let head = "POST \(Self.path) HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.utf8.count)\r\n\r\n"
    let connection = try await RawConnection(port: client.port, .tls(nil))
    connection.send(Array((head + body).utf8))
    try #require(try await connection.receives(#""isReady":true"#))
    return connection
  }
}
