import HTTPRelay
import Testing

struct ProxiedLinksTests {
  static let links = ProxiedLinks(prefix: "/p/proxy", hosts: ["10.0.0.1:80", "localhost:8001"])

  @Test(arguments: [
    ("/", "/p/proxy/"),
    ("/a/b?c=/d#e", "/p/proxy/a/b?c=/d#e"),
    ("a/b", "a/b"),
    ("?x", "?x"),
    ("/p/proxy/a", "/p/proxy/a"),
    ("http://10.0.0.1:80/a", "/p/proxy/a"),
    ("https://localhost:8001/a", "/p/proxy/a"),
    ("//localhost:8001/a", "/p/proxy/a"),
    ("http://example.com/a", "http://example.com/a"),
    ("//example.com/a", "//example.com/a"),
    ("mailto:a@example.com", "mailto:a@example.com"),
  ])
  func linksToTheBackendLeadThroughTheProxy(link: String, rewritten: String) {
    #expect(Self.links.rewritten(link) == rewritten)
  }

  static let pages: [(page: String, rewritten: String)] = [
    (#"<a href="/rewriteme">test</a>"#, #"<a href="/p/proxy/rewriteme">test</a>"#),
    ("<A class=x HREF='/a' id=y>1 < 2</A>", "<A class=x HREF='/p/proxy/a' id=y>1 < 2</A>"),
    ("<img src=/a.png><img src = \"b.png\"/>", "<img src=/p/proxy/a.png><img src = \"b.png\"/>"),
    (#"<a title="a > b" href="/x">"#, #"<a title="a > b" href="/p/proxy/x">"#),
    (#"<p href="/a">"#, #"<p href="/a">"#),
    (#"<!-- <a href="/a"> --><a href="/b">"#, #"<!-- <a href="/a"> --><a href="/p/proxy/b">"#),
    (
      #"<script src="/a.js">if (a<b) "<a href='/c'>"</script><link href="/d">"#,
      #"<script src="/p/proxy/a.js">if (a<b) "<a href='/c'>"</script><link href="/p/proxy/d">"#
    ),
    ("<a disabled href>it's</a> <", "<a disabled href>it's</a> <"),
  ]

  @Test(arguments: pages)
  func aPageMayComeInAnyPieces(page: String, rewritten: String) {
    let bytes = Array(page.utf8)
    for split in 0...bytes.count {
      var rewriter = PageRewriter(Self.links)
      let output =
        rewriter.rewrite(bytes[..<split]) + rewriter.rewrite(bytes[split...]) + rewriter.finish()
      #expect(String(decoding: output, as: UTF8.self) == rewritten, "split at \(split)")
    }
  }
}
