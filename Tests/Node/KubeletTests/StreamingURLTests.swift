import Testing

@testable import Kubelet

struct StreamingURLTests {
  @Test(arguments: ["http:", ""], [("127.0.0.1", "127.0.0.1"), ("[::1]", "::1")])
  func theSchemeIsOptional(scheme: String, host: (text: String, name: String)) throws {
    let url = try #require(StreamingURL(parsing: "\(scheme)//\(host.text):4000/cri/exec/t?a=b"))
    #expect(url.host == host.name && url.port == 4000 && url.uri == "/cri/exec/t?a=b")
  }

  @Test(arguments: ["", "/cri/exec/t", "https://127.0.0.1:4000/exec/t"])
  func otherURLsAreRejected(text: String) { #expect(StreamingURL(parsing: text) == nil) }
}
