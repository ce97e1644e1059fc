import HTTPRelay
import NIOHTTP1
import NIOPosix
import Testing

@Suite struct OutgoingRequestTests {
  @Test(arguments: [
    ("/a", "X-Remote-User", "a\r\nX-Remote-Group: system:masters"), ("/a", "A", "a\nb"),
    ("/a", "A", "a\0"), ("/a", "A: b\r\nC", "d"), ("/a", "", "a"), ("/a", "\u{212A}", "a"),
    ("/a HTTP/1.1\r\nA: b", "A", "a"), ("", "A", "a"),
  ])
  func anInvalidRequestIsNeverSent(path: String, name: String, value: String) async {
    let head = HTTPRequestHead(
      version: .http1_1, method: .GET, uri: path, headers: HTTPHeaders([(name, value)]))
    await #expect(throws: OutgoingRequest.Invalid.self) {
      try await BackendExchange.begin(
        head, to: Backend(host: "127.0.0.1", port: 1),
        on: MultiThreadedEventLoopGroup.singleton.next())
    }
  }

  @Test func tabsAndOtherScriptsAreValid() {
    let head = HTTPRequestHead(
      version: .http1_1, method: .GET, uri: "/a?b=%0A", headers: ["X-Remote-User": "Zo\u{EB}\tB"])
    #expect(throws: Never.self) { try OutgoingRequest.validate(head) }
  }
}
