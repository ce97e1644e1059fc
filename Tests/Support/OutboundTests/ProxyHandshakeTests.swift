import Testing

@testable import Outbound

struct ProxyHandshakeTests {
  /// Feeds the proxy's responses one byte at a time, and returns all steps but `wait`.
  private func steps(_ url: String, host: String, responses: [UInt8]) throws
    -> [ProxyHandshake.Step]
  {
    var handshake = ProxyHandshake(proxy: try ProxyServer(url: url), host: host, port: 6443)
    let greeting = handshake.greeting
    return try [.send(greeting)]
      + responses.map { try handshake.receive([$0]) }.filter { $0 != .wait }
  }

  @Test func httpConnectNamesTheServerAndTheCredentials() throws {
    let request =
      "CONNECT [::1]:6443 HTTP/1.1\r\nHost: [::1]:6443\r\nProxy-Authorization: Basic YTpiQA==\r\n\r\n"
    let response = Array("HTTP/1.0 200 OK\r\nVia: x\r\n\r\n".utf8)
    #expect(
      try steps("http://a:b%40@proxy", host: "::1", responses: response)
        == [.send(Array(request.utf8)), .established])
  }

  @Test func socksSendsNamesAndAddresses() throws {
    #expect(
      try steps("socks5://proxy", host: "10.0.0.1", responses: [5, 0, 5, 0, 0, 3, 1, 120, 0, 0])
        == [.send([5, 1, 0]), .send([5, 1, 0, 1, 10, 0, 0, 1, 25, 43]), .established])
    let responses: [UInt8] = [5, 2, 1, 0, 5, 0, 0, 1, 0, 0, 0, 0, 0, 0]
    #expect(
      try steps("socks5://a:b@proxy", host: "k", responses: responses) == [
        .send([5, 2, 0, 2]), .send([1, 1, 97, 1, 98]), .send([5, 1, 0, 3, 1, 107, 25, 43]),
        .established,
      ])
  }

  @Test(
    arguments: [
      ("http://p", Array("HTTP/1.1 407 No\r\n\r\n".utf8), "status 407; check the credentials"),
      ("http://p", Array("SSH-2.0\r\n\r\n".utf8), "does not speak HTTP"),
      ("socks5://p", Array("HTTP".utf8), "does not speak SOCKS5"),
      ("socks5://p", [5, 255], "denied access"), ("socks5://a:b@p", [5, 2, 1, 1], "denied access"),
      ("socks5://p", [5, 0, 5, 5], "SOCKS5 reply 5"),
    ] as [(String, [UInt8], String)])
  func failuresNameTheCause(url: String, responses: [UInt8], message: String) {
    let error = #expect(throws: ProxyHandshake.Failure.self) {
      try steps(url, host: "k", responses: responses)
    }
    #expect(error?.description.contains(message) == true)
  }
}
