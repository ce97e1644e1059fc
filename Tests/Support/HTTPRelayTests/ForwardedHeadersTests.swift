import HTTPRelay
import NIOHTTP1
import Testing

struct ForwardedHeadersTests {
  @Test func whatIsOfTheConnectionStaysThere() {
    let headers: HTTPHeaders = [
      "Host": "a", "Connection": "keep-alive, X-Own", "X-Own": "1", "Keep-Alive": "5",
      "TE": "trailers", "Transfer-Encoding": "chunked", "Expect": "100-continue", "X-Other": "2",
      "X-Forwarded-For": "192.0.2.9",
    ]
    let forwarded = ForwardedHeaders.request(headers, client: "192.0.2.1", mayHaveBody: true)
    #expect(
      Set(forwarded.map { "\($0.name): \($0.value)" }) == [
        "Host: a", "X-Other: 2", "Transfer-Encoding: chunked",
        "X-Forwarded-For: 192.0.2.9, 192.0.2.1",
      ])
  }

  @Test func aLengthIsKeptAndNoneIsInvented() {
    let known = ForwardedHeaders.request(
      ["Content-Length": "3"], client: nil, mayHaveBody: true)
    #expect(known.map(\.name) == ["Content-Length"])
    #expect(ForwardedHeaders.request([:], client: nil, mayHaveBody: false).isEmpty)
  }

  @Test(arguments: [
    (["Connection": "Upgrade", "Upgrade": "SPDY/3.1"], true),
    (["Connection": "keep-alive, upgrade", "Upgrade": "websocket"], true),
    (["Connection": "Upgrade"], false),
    (["Upgrade": "websocket"], false),
  ])
  func upgradesAreAskedForTwice(headers: [String: String], isUpgrade: Bool) {
    let headers = HTTPHeaders(headers.map { ($0.key, $0.value) })
    #expect(ForwardedHeaders.isUpgrade(headers) == isUpgrade)
    let forwarded = ForwardedHeaders.request(headers, client: nil, mayHaveBody: false)
    #expect(forwarded["upgrade"] == (isUpgrade ? headers["upgrade"] : []))
    #expect(forwarded["connection"] == (isUpgrade ? ["Upgrade"] : []))
  }
}
