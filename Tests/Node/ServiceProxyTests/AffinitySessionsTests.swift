import KubernetesCore
import PodNetwork
import Testing

@testable import ServiceProxy

@Suite struct AffinitySessionsTests {
  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: IPFamily.allCases)
  func replacementKeepsTheSessionsOfRemainingEndpoints(family: IPFamily) throws {
    func ruleset(_ endpoints: String) throws -> Ruleset {
      let service = try ServiceProxyTests.service(#""sessionAffinity":"ClientIP","#)
      let slice = try ServiceProxyTests.slice(endpoints)
      return ServiceProxyTests.ruleset(
        ServiceTable(
          services: [try family.fixture(json: service)], slices: [try family.fixture(json: slice)],
          nodeName: "here", family: family
        ).ports, family: family)
    }
    var old = try ruleset(ServiceProxyTests.two)
    let clients = old.objects.sets.enumerated().map {
      "add element \(family.nftName) taffrail \($1) { \(family.fixture("192.0.2.\($0 + 1)")) expires 1800s }\n"
    }
    let before = old.takeReplacement() + clients.joined()
    let sessions = AffinitySessions(
      listing: try ServiceProxyTests.print([before], options: "-j"), family: family)
    var new = try ruleset(#"{"addresses":["10.244.2.3"]}"#)
    let restore = sessions.commands(restoring: new.objects.sets, table: "taffrail")
    let after = try ServiceProxyTests.print([before, new.takeReplacement() + restore])
    #expect(after.contains(#/192.0.2(\.|::)2 expires (30|2\d)m/#))
    #expect(!after.contains(family.fixture("192.0.2.1")))
  }

  @Test(arguments: [
    (#"{"val":"192.0.2.1","expires":0}"#, "add element ip t s { 192.0.2.1 expires 1s }\n"),
    (#"{"val":"not an address","expires":9}"#, ""), (#"{"val":"192.0.2.1"}"#, ""), ("{", ""),
  ])
  func parsesElements(element: String, commands: String) {
    let listing = #"{"nftables":[{"set":{"name":"s","elem":[{"elem":\#(element)}]}}]}"#
    #expect(
      AffinitySessions(listing: listing, family: .ipv4).commands(restoring: ["s"], table: "t")
        == commands)
  }
}
