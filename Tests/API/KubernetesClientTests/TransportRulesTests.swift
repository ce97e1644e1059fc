import KubernetesCore
import NIOConcurrencyHelpers
import NIOHTTP1
import Outbound
import Testing

@testable import KubernetesClient

struct TransportRulesTests {
  /// 100,000 zeros.
  private static let gzip: [UInt8] =
    [
      31, 139, 8, 0, 0, 0, 0, 0, 2, 3, 237, 193, 49, 1, 0, 0, 0, 194, 160, 245, 79, 109, 13, 15,
      160,
    ] + [UInt8](repeating: 0, count: 96) + [128, 87, 3, 125, 149, 17, 212, 160, 134, 1, 0]

  private func get(_ answer: @escaping @Sendable (TestRequest) -> TestAnswer) async throws
    -> (response: HTTPAnswer?, requests: [TestRequest])
  {
    let certificates = try TestCertificates()
    let server = try await TestServer(certificates, answer: answer)
    var options = HTTPSClient.Options(retryBudgetMilliseconds: 0)
    options.handshakeTimeoutSeconds = 60
    let client = try HTTPSClient(
      configuration: server.client(certificates).configuration, options: options, rules: .clientGo()
    )
    let response = try? await client.raw(method: "GET", path: "/a")
    try await server.kill()
    return (response, server.requests.withLockedValue { $0 })
  }

  @Test func aLostReadIsRepeatedRedirectedAndDecompressed() async throws {
    let (response, requests) = try await get {
      if $0.connection == 1 { return .hangUp }
      if $0.uri == "/a" { return .headed(302, ["Location": "/b"]) }
      return .headed(200, ["Content-Encoding": "gzip"], body: Self.gzip)
    }
    #expect(response?.body.count == 100_000)
    #expect(requests.last?.headers["Accept-Encoding"] == ["gzip"])
    #expect(GzipDecoder.decode(Self.gzip, limit: 99_999) == nil)
    #expect(GzipDecoder.decode(Self.gzip.dropLast(), limit: 100_000) == nil)
  }

  @Test(arguments: [(429, 11), (307, 10), (400, 1)])
  func repetitionsAreBounded(status: Int, count: Int) async throws {
    let result = try await get { _ in .headed(status, ["Location": "/a", "Retry-After": "0"]) }
    #expect(result.requests.count == count)
  }

  @Test func aServerErrorIsRepeatedOnlyWithRetryAfter() {
    func delay(_ rules: TransportRules, _ header: String, seconds: Int = 0) -> Int? {
      let response = HTTPAnswer(
        status: 503, headers: [("retry-after", header)], body: [], keepsAlive: true)
      return rules.retryDelay(
        after: response, retries: 0, elapsed: .seconds(seconds), budget: .seconds(5))
    }
    #expect(delay(.clientGo(), "8") == 8)
    #expect(delay(.clientGo(), "") == nil)
    #expect(delay(.clientGo(), "1", seconds: 10) == nil)
    #expect(delay(.failover, "1") == nil)
  }

  @Test(arguments: [
    (307, "c?d=%2F", "/a/c?d=%2F"), (308, "https://API.test:443/c", "/c"), (302, "/c", ""),
    (307, "//other.test/c", ""), (307, "http://api.test:443/c", ""),
    (307, "https://api.test:1/", ""),
  ])
  func aWriteIsRedirectedOnlyWithinItsServer(status: Int, location: String, target: String) {
    let response = HTTPAnswer(
      status: status, headers: [("Location", location)], body: [], keepsAlive: true)
    let next = TransportRules.clientGo().redirect(
      of: response, from: "/a/b?x", at: "https://api.test/a", isRead: false)
    #expect(next ?? "" == target)
  }
}
