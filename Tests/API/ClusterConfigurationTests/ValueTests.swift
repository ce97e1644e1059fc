import Testing

@testable import ClusterConfiguration

struct ValueTests {
  @Test(arguments: [
    ("localhost:80", true), ("a.example:65535", true), ("1.2.3.4:1", true), ("1.2.3:1", false),
    (":80", false), ("x:0", false), ("x:65536", false), ("x:+1", false), ("x", false),
    ("-x:1", false), ("x:1:2", false), ("[fd00::1]:6443", true), ("fd00::1:6443", false),
    ("[fd00::1]", false), ("[1.2.3.4]:1", false), ("[x]:1", false), ("[]:1", false),
    ("[fe80::1%eth0]:1", false), ("[fd00::1:1", false),
  ])
  func hostPort(text: String, isValid: Bool) {
    #expect(HostPort(text)?.description == (isValid ? text : nil))
  }

  @Test func anIPv6HostIsCanonicalAndHasNoBrackets() {
    #expect(HostPort("[FD00:0::01]:80") == HostPort(host: "fd00::1", port: 80))
  }

  @Test(
    arguments: [
      ("90s", 90), ("15m", 900), ("1d12h", 129_600), ("", nil), ("7", nil), ("d", nil),
      ("1w", nil), ("-1s", nil), ("9223372036854775807d", nil), ("99999999999999999999s", nil),
    ] as [(String, Int?)])
  func durations(text: String, seconds: Int?) {
    #expect(Quantity.seconds(text) == seconds)
  }

  @Test(
    arguments: [
      ("512MiB", 512 << 20), ("4 GiB", 4 << 30), ("2GB", 2_000_000_000), ("17", 17),
      ("1Gi", 1 << 30),
      ("GiB", nil), ("1.5GiB", nil), ("1 gib", nil), ("9223372036854775807KiB", nil),
    ] as [(String, Int?)])
  func sizes(text: String, bytes: Int?) {
    #expect(Quantity.bytes(text) == bytes)
  }

  @Test func suggestsWhatIsNear() {
    #expect(Suggestion.nearest(to: "podrange", among: ["podRange", "nodes"]) == "podRange")
    #expect(Suggestion.nearest(to: "colour", among: ["podRange", "nodes"]) == nil)
    #expect(Suggestion.distance("kitten", "sitting") == 3)
  }
}
