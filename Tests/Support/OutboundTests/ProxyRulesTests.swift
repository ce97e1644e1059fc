import Outbound
import Testing

struct ProxyRulesTests {
  @Test(
    arguments: [
      ("s3.example", "", true), ("s3.example", "*", false), ("s3.example", "a, Example", false),
      ("s3.example", "ample", true), ("s3.example", ".s3.example", true),
      ("b.s3.example", "*.s3.example", false), ("s3.example", "s3.example:443", false),
      ("s3.example", "s3.example:9000", true), ("192.0.2.7", "192.0.2.0/24", false),
      ("192.0.2.7", "2.7", true), ("2001:db8::1", "[2001:db8::1]:443", false),
      ("2001:db8::1", "2001:db8::1", false), ("localhost", "", false), ("127.0.0.9", "", false),
      ("192.0.2.7", "192.0.2.4/30", false), ("192.0.2.8", "192.0.2.4/30", true),
      ("192.0.2.7", "0.0.0.0/0", false), ("192.0.2.7", "::/0", true), ("::1", "", false),
      ("::ffff:192.0.2.7", "192.0.2.7", false), ("s3.example", " ,:443,", true),
      ("s3.example", "192.0.2.0/24", true), ("192.0.2.7", "192.0.2.0/33", true),
    ])
  func exemptions(host: String, noProxy: String, isProxied: Bool) throws {
    let environment = ["https_proxy": "proxy.example:3128", "NO_PROXY": noProxy]
    let proxy = try ProxyRules(environment).proxy(host: host, port: 443)
    #expect(proxy?.port == (isProxied ? 3128 : nil))
  }

  @Test func anErrorDoesNotQuoteThePassword() {
    let error = #expect(throws: (any Error).self) {
      try ProxyRules(["HTTPS_PROXY": "ftp://a:pw@p"]).proxy(host: "s3", port: 443)
    }
    let text = String(describing: error)
    #expect(text.contains("HTTPS_PROXY has an unsupported scheme") && !text.contains("pw"))
  }
}
