import HTTPRelay
import NIOCore
import NIOHTTP1
import NIOPosix
import Outbound
import Testing

@Suite struct BackendExchangeTests {
  /// It accepts connections, and never says a word.
  @Test func aBackendThatIsSilentAtTheHandshakeIsGivenUp() async throws {
    let group = MultiThreadedEventLoopGroup.singleton
    let silent = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0).get()
    let port = try #require(silent.localAddress?.port)
    let tls = TLSClient(context: try TLSClientContext(trust: .insecure))
    let request = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/")
    await #expect(throws: ConnectionError(.handshakeTimeout)) {
      _ = try await BackendExchange.begin(
        request, to: Backend(host: "127.0.0.1", port: port, tls: tls), on: group.next(),
        connectTimeout: .milliseconds(500))
    }
    try await silent.close()
  }
}
