import AdaptiveTimeout
import JSONDocument
import KubernetesCore
import NIOConcurrencyHelpers
import Testing

@testable import KubernetesClient

/// A server whose kernel still acknowledges packets, as behind a proxy, but that sends nothing.
@Suite struct SilentConnectionTests {
  private func withClient(
    _ answer: @escaping @Sendable (TestRequest) -> TestAnswer,
    _ body: (HTTPSClient) async throws -> Void
  ) async throws -> [TestRequest] {
    let certificates = try TestCertificates()
    let server = try await TestServer(certificates, answer: answer)
    var options = HTTPSClient.Options(retryBudgetMilliseconds: 60_000)
    options.silenceTimeoutSeconds = 2
    try await body(try server.client(certificates, options: options))
    try await server.kill()
    return server.requests.withLockedValue { $0 }
  }

  @Test func aReadMovesToANewConnection() async throws {
    let requests = try await withClient {
      $0.connection == 1 ? .pieces([], ends: false) : .whole(200, "{}")
    } _: { client in
      _ = try await client.read(path: "/a")
    }
    #expect(requests.map(\.connection) == [1, 2])
  }

  @Test func aWriteFailsAndTakesTheIdleConnectionsWithIt() async throws {
    let requests = try await withClient {
      $0.method == "POST" ? .pieces([], ends: false) : .whole(200, "{}")
    } _: { client in
      // Nested leases leave two idle connections.
      try await client.pool.withConnection { _ in
        _ = try await client.read(path: "/a")
        return ((), reusable: true)
      }
      let failure = await #expect(throws: APIStatus.self) {
        try await client.create(.nodes, namespace: nil, object: [:])
      }
      #expect(failure?.message.hasPrefix("the connection was silent for ") == true)
      #expect(client.connector.timeouts.withLockedValue { $0.silence.value } >= 4_000)
      _ = try await client.read(path: "/b")
    }
    #expect(requests.map(\.method) == ["GET", "POST", "GET"])
    #expect(requests.last?.connection == 3)
  }

  @Test func aWatchEnds() async throws {
    let requests = try await withClient { _ in
      .pieces([], ends: false)
    } _: { client in
      let failure = await #expect(throws: APIStatus.self) {
        try await client.watch(.nodes, namespace: nil, after: "1", options: ListOptions()) { _ in }
      }
      #expect(failure?.message == "the connection was silent for 2 s")
    }
    #expect(requests.first?.uri.contains("bookmarkSeconds=1") == true)
  }
}
