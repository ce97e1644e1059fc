import KubernetesCore
import PodNetwork
import Testing

@testable import ServiceProxy

@Suite struct ProxyTableTests {
  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: [ProxyTable.services, .hostPorts, .policies])
  func removesOnlyItsOwnTables(table: ProxyTable) throws {
    let other = "table ip \(table.name)-other\n"
    let tables = "table ip \(table.name)\ntable ip6 \(table.name)\n" + other
    let listing = try ServiceProxyTests.print([tables], then: "/usr/sbin/nft list tables")
    let script = table.removal(listing: listing).map { "/usr/sbin/\($0); " }.joined()
    #expect(
      try ServiceProxyTests.print([tables], then: script + "/usr/sbin/nft list tables") == other)
    #expect(table.removal(listing: other).isEmpty)
  }
}
