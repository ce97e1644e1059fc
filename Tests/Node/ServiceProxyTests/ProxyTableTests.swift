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
    let setting = HostPorts.loopbackRouting
    let commands = table.removal(listing: listing).map { "printf '\($0.input)' | \($0) >/dev/null" }
    let script =
      ["PATH=$PATH:/usr/sbin", "echo 1 >\(setting)"] + commands + [
        "nft list tables", "cat \(setting)",
      ]
    let printed = try ServiceProxyTests.print([tables], then: script.joined(separator: "; "))
    #expect(printed == other + (table == .hostPorts ? "0\n" : "1\n"))
    #expect(table.removal(listing: other).isEmpty)
  }
}
