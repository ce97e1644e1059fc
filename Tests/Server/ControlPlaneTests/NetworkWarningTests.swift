import ClusterConfiguration
import Testing

@testable import ControlPlane

struct NetworkWarningTests {
  @Test(arguments: [
    ("disable: [network, network-policy]", 1), ("disable: [network, network-policy, dns]", 0),
    ("disable: [dns]\ndns: {upstreams: [192.0.2.53]}", 1), ("dns: {upstreams: [192.0.2.53]}", 0),
  ])
  func anEditWarnsOfANewCombination(text: String, count: Int) throws {
    var lines: [String] = []
    let edited = try ClusterSettings.parse(settings: "", path: "")
      .edited(to: text, source: "") { lines.append($0) }
    _ = try edited.edited(to: text, source: "") { lines.append($0) }
    #expect(lines.count == count)
    #expect(lines == edited.settings.warnings)
  }
}
