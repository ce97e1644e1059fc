import Foundation
import JSONDocument
import KubernetesRules
import NIOPosix
import Testing

@testable import APIServer

struct WebhookConnectionTests {
  private typealias Ask = (_ authorities: [UInt8]?) async throws -> String

  private static func run(_ body: (TestWebhook, Ask) async throws -> Void) async throws {
    try await TestServer.run { server in
      try await TestWebhook.run(on: server, { _ in ["allowed": true] }) { webhook in
        let authority = [UInt8](try Data(contentsOf: URL(fileURLWithPath: server.keys.authority)))
        let caller = WebhookCaller(group: MultiThreadedEventLoopGroup.singleton)
        let url = JSONValue.string("https://127.0.0.1:\(webhook.port)/hook")
        let client = AdmissionWebhook(["name": "w", "clientConfig": ["url": url]]).client
        let address = try WebhookAddress(client, timeoutSeconds: 30) { _, _ in nil }
        let review: JSONValue = ["kind": "AdmissionReview", "request": ["uid": "u"]]
        try await body(webhook) { authorities in
          let response = try await caller.post(
            review.serialized(), to: address, trusting: authorities ?? authority,
            timeoutSeconds: 300)
          return String(decoding: response, as: UTF8.self)
        }
      }
    }
  }

  @Test func successiveRequestsShareOneConnection() async throws {
    try await Self.run { webhook, ask in
      for _ in 0..<5 {
        let response = try await ask(nil)
        #expect(response.contains(#""allowed":true"#))
      }
      #expect(webhook.requests.count == 5 && webhook.connections == 1)
    }
  }

  @Test func aConnectionThatClosesUnderARequestIsReplaced() async throws {
    try await Self.run { webhook, ask in
      webhook.closesAtSecondRequest = true
      for _ in 0..<3 {
        let response = try await ask(nil)
        #expect(response.contains(#""allowed":true"#))
      }
      #expect(webhook.requests.count == 3 && webhook.connections == 3)
    }
  }

  @Test func aConnectionIsNotUsedUnderAnotherCA() async throws {
    try await Self.run { webhook, ask in
      _ = try await ask(nil)
      await #expect(throws: WebhookCaller.Failure.self) { try await ask([]) }
      #expect(webhook.requests.count == 1)
    }
  }
}
