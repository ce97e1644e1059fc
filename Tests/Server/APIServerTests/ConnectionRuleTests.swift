import Foundation
import JSONDocument
import NIOHTTP1
import Testing

@testable import APIRegistry
@testable import APIServer
@testable import HTTPServing

/// What a connection of HTTP/1.1 is told, and whether it goes on.
@Suite struct ConnectionRuleTests {
  private static let objects = ObjectTests.path
  /// Asks for the end, without which a client would wait for more.
  private static let last = "GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"

  /// The statuses of all that is answered until the connection ends.
  private func statuses(_ client: TestClient, _ text: String) async throws -> [Int] {
    let answer = String(decoding: try await client.exchange(raw: Array(text.utf8)), as: UTF8.self)
    return answer.components(separatedBy: "HTTP/1.").compactMap {
      Int($0.dropFirst(2).prefix(3))
    }
  }

  @Test func headsThatCouldBeReadInTwoWaysEndTheConnection() async throws {
    try await TestServer.run { server in
      let cases: [(String, [Int])] = [
        ("GET /healthz HTTP/1.1\r\n\r\n", [400]),
        ("GET /healthz HTTP/1.1\r\nHost: a\r\nHost: b\r\n\r\n", [400]),
        ("GET /healthz HTTP/1.1\r\nHost: a b\r\n\r\n", [400]),
        ("GET /healthz HTTP/1.1\r\nHost: a\r\nExpect: more\r\n\r\n", [417]),
        (
          "POST /healthz HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n"
            + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n", [400]
        ),
        (
          "POST /healthz HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n",
          [501]
        ),
        // As a proxy is asked.
        ("GET https://b:1/healthz?x HTTP/1.1\r\nHost: a\r\n\r\n", [200, 200]),
        ("GET /healthz HTTP/1.0\r\nConnection: keep-alive\r\n\r\n", [200, 200]),
        // Nobody reads what follows the last request.
        (Self.last, [200]),
        // The parser takes it for the other protocol's, which nobody speaks.
        (
          "GET /healthz HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: other\r\n\r\n",
          [200]
        ),
      ]
      for (head, expected) in cases {
        let answered = try await statuses(server.nobody, head + Self.last)
        #expect(answered == expected, "\(head)")
      }
    }
  }

  @Test func whoIsRefusedIsToldBeforeTheBodyComes() async throws {
    try await TestServer.run { server in
      func post(_ length: Int, _ more: String = "") -> String {
        "POST \(Self.objects) HTTP/1.1\r\nHost: a\r\nContent-Length: \(length)\r\n\(more)\r\n"
      }
      // So much is not waited for, and who was not told to go on may leave the body out.
      #expect(try await statuses(server.nobody, post(1_000_000)) == [401])
      #expect(
        try await statuses(server.nobody, post(100, "Expect: 100-continue\r\n")) == [401])
      // The rest of a shorter one is dropped, and the connection goes on.
      let client = try await server.nobody.openRaw()
      client.send(Array(post(100_000).utf8))
      let refusal = String(decoding: try #require(await client.next()), as: UTF8.self)
      #expect(refusal.hasPrefix("HTTP/1.1 401") && !refusal.contains("close"), "\(refusal)")
      client.send(Array(repeating: 7, count: 100_000) + Array(Self.last.utf8))
      var rest: [UInt8] = []
      while let more = try await client.next() { rest += more }
      #expect(String(decoding: rest, as: UTF8.self).contains("HTTP/1.1 200"))
    }
  }

  @Test func whoMaySendABodyIsToldToGoOn() async throws {
    try await TestServer.run { server in
      let body = ObjectTests.configMap("expected").serialized()
      let client = try await server.admin.openRaw()
      let head =
        "POST \(Self.objects) HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.count)\r\n"
        + "Expect: 100-continue\r\nConnection: close\r\n\r\n"
      client.send(Array(head.utf8))
      let interim = String(decoding: try #require(await client.next()), as: UTF8.self)
      #expect(interim.hasPrefix("HTTP/1.1 100"))
      client.send(body)
      let answer = String(decoding: try #require(await client.next()), as: UTF8.self)
      #expect(answer.hasPrefix("HTTP/1.1 201"), "\(answer)")
    }
  }

  /// More bodies than there is room for, each larger than what may be sent unasked.
  @Test func longBodiesOfOneConnectionAllGetThrough() async throws {
    try await TestServer.run {
      $0.limits.maximumLongBodies = 2
    } body: { server in
      let connection = try await server.admin.openHTTP2()
      defer { connection.close() }
      let text = String(repeating: "x", count: 600_000)
      try await withThrowingTaskGroup(of: Int.self) { group in
        for number in 0..<12 {
          var object = ObjectTests.configMap("long-\(number)")
          object["data"] = ["text": .string(text)]
          let bytes = object.serialized()
          group.addTask {
            try await connection.send(.POST, Self.objects, bytes: bytes).status
          }
        }
        for try await status in group { #expect(status == 201) }
      }
      #expect(
        try await server.nobody.sendHTTP2(.POST, Self.objects, bytes: Array(text.utf8)).status
          == 401)
    }
  }
}
