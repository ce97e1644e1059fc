import HTTPServing
import JSONDocument
import KubernetesCore
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer

@Suite struct NonResourceRouteTests {
  private struct Failure: Error {}

  private static let echo: NonResourceRoute.Handler = { request in
    if request.query["fail"] == "status" { throw APIStatus.badRequest("no") }
    if request.query["fail"] == "other" { throw Failure() }
    let text = "\(request.user.name) \(request.query["a"] ?? "") \(request.body.count)"
    return NonResourceResponse(status: 202, contentType: "text/plain", bytes: Array(text.utf8))
  }

  @Test func handlersGetTheUserTheQueryAndABoundedBody() async throws {
    let routes = [
      NonResourceRoute(.post, "/test/echo", handler: Self.echo),
      NonResourceRoute(.post, "/test/public", isPublic: true, handler: Self.echo),
    ]
    try await TestServer.run(routes: routes) { server in
      let (admin, nobody) = (server.admin, server.nobody)
      let limit = NonResourceRoute.maximumPublicBodyBytes
      let cases: [(TestClient, HTTPMethod, String, Int, Int)] = [
        (admin, .POST, "/test/echo", limit + 1, 202),
        (admin, .GET, "/test/echo", 0, 405),
        (admin, .POST, "/test/echo?fail=status", 0, 400),
        (admin, .POST, "/test/echo?fail=other", 0, 500),
        (nobody, .POST, "/test/echo", 0, 401),
        (server.client(of: "alice"), .POST, "/test/echo", 0, 403),
        (nobody, .POST, "/test/public", limit, 202),
        (nobody, .POST, "/test/public", limit + 1, 413),
        (nobody, .GET, "/test/public", 0, 401),
      ]
      for (client, method, path, size, status) in cases {
        let response = try await client.send(method, path, bytes: Array(repeating: 1, count: size))
        #expect(response.status == status, "\(method) \(path) with \(size) bytes")
      }
      let response = try await nobody.send(.POST, "/test/public?a=b%20c&a=d", bytes: [1, 2])
      #expect(response.text == "system:anonymous b c 2")
    }
  }

  @Test func streamsHaveBackpressureAndNoTimeout() async throws {
    let (ends, ended) = AsyncStream<Bool>.makeStream(bufferingPolicy: .bufferingNewest(4))
    let route = NonResourceRoute(.get, "/test/stream", isLongRunning: true) { request in
      // Outlasts the timeout that the client asks for.
      try await Task.sleep(for: .milliseconds(50))
      let count = request.query["chunks"].flatMap { Int($0) } ?? .max
      return NonResourceResponse(contentType: "application/octet-stream") { write in
        var isComplete = false
        defer { ended.yield(isComplete) }
        // Each chunk exceeds the bytes that may be pending for a client.
        for _ in 0..<count { try await write(Array(repeating: 7, count: 2 << 20)) }
        isComplete = true
      }
    }
    let adjust: (inout APIServerConfiguration) -> Void = {
      $0.limits.maximumPendingStreamBytes = 1 << 20
      $0.limits.stallSeconds = 5
    }
    try await TestServer.run(routes: [route], adjust: adjust) { server in
      var ends = ends.makeAsyncIterator()
      let response = try await server.admin.get("/test/stream?chunks=3&timeout=1ms")
      try #require(response.body.count == 6 << 20)
      #expect(await ends.next() == true)
      let stalled = try await server.admin.open(.GET, "/test/stream")
      try #require(try await stalled.head().status == .ok)
      stalled.pauseReading()
      #expect(await ends.next() == false)
      stalled.close()
    }
  }

  @Test(arguments: ["relative", "/a//b", "/a/*", "/apis/x", "/healthz/x", "/taffrail/status"])
  func invalidAndTakenPathsFailTheStart(path: String) async throws {
    await #expect(throws: APIServerError.self) {
      try await TestServer.run(routes: [NonResourceRoute(.get, path, handler: Self.echo)]) { _ in }
    }
  }
}
