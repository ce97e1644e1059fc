import JSONDocument
import KubernetesCore
import Testing

@testable import PodNetwork

@Suite struct DualStackOverlayTests {
  /// Returns the node `number` on the subnets of `TestHost`'s uplink, or on others.
  static func node(_ number: Int, _ families: [IPFamily], isNear: Bool = true, key: Int? = nil)
    throws -> OverlayPlan.Node
  {
    func text(_ ipv4: String, _ ipv6: String) -> String {
      families.map { $0 == .ipv4 ? ipv4 : ipv6 }.joined(separator: ",")
    }
    let networks =
      isNear
      ? text("192.0.2.\(number)/24", "2001:db8:a::\(number)/64")
      : text("203.0.113.\(number)/24", "2001:db8:c::\(number)/64")
    return try .test(networks, text("10.1.\(number).0/24", "fd00:1:0:\(number)::/64"), key: key)
  }

  @Test(arguments: [
    ([IPFamily.ipv4, .ipv6], 1_450, 1_440), ([.ipv6, .ipv4], 1_430, 1_420), ([.ipv6], 1_430, 1_420),
  ])
  func thePrimaryFamilyDecidesTheMTU(families: [IPFamily], vxlan: Int, wireGuard: Int) throws {
    let node = try Self.node(1, families)
    #expect(try OverlayPlan.test(node, []).mtu == vxlan)
    #expect(try OverlayPlan.test(node, [], device: "wg").mtu == wireGuard)
  }

  @Test func aPeerIsIgnoredIfEitherRangeOrItsAddressIsInvalid() throws {
    let peers: [OverlayPlan.Node] = [
      try Self.node(2, [.ipv4, .ipv6]),
      try .test("192.0.2.3/24", "10.1.3.0/24,fd00:1:0:2::/64"),
      try .test("192.0.2.4/24", "10.1.4.0/24,fd00:1::/56"),
      try .test("192.0.2.5/24", "10.1.5.0/24,fd00:9::/64"),
      try .test("10.1.2.7/24", "10.1.6.0/24"), try .test("2001:db8:a::7/64", "10.1.7.0/24"),
    ]
    #expect(try OverlayPlan.test(Self.node(1, [.ipv4, .ipv6]), peers).peers == [peers[0]])
  }

  @Test(arguments: [48, 56, 64, 66, 120])
  func ethernetAddressesAreUnique(prefixLength: Int) throws {
    let cluster = try #require(IPRange("fd00:1:a000::/\(prefixLength - 12)"))
    let addresses = try (0..<4_096).map { index in
      let range = try #require(cluster.subrange(index, prefixLength: prefixLength))
      return OverlayPlan.Node(networks: .init(range), podRanges: .init(range)).tunnelEthernetAddress
    }
    #expect(Set(addresses).count == addresses.count)
  }

  @Test func podsGetARangeAndADefaultRoutePerFamily() throws {
    let ranges = try #require(IPRanges(parsing: "fd00:1::/64,10.1.0.0/24"))
    let text = CNIConfiguration(name: "n", ipamDirectory: "/i", podRanges: ranges, mtu: 1_430).text
    let plugins = try #require(try JSONValue(parsing: text)["plugins"]?.arrayValue)
    #expect(plugins.map { $0["type"] } == ["loopback", "tuning", "ptp"])
    #expect(
      plugins.last?.at("ipam", "ranges") == [
        [["subnet": "fd00:1::/64"]], [["subnet": "10.1.0.0/24"]],
      ])
    #expect(plugins.last?.at("ipam", "routes") == [["dst": "::/0"], ["dst": "0.0.0.0/0"]])
  }

  @Test(
    .enabled(if: TestHost.isSupported),
    arguments: [
      ([IPFamily.ipv4, .ipv6], "ip6tables-legacy -P FORWARD DROP; ip6tables-legacy -P INPUT DROP"),
      (
        [.ipv6, .ipv4],
        "nft 'table inet f { chain c { type filter hook input priority 0; policy drop; }; }'"
      ),
      ([.ipv6], ""),
    ])
  func theHostConvergesAndIsRestored(families: [IPFamily], firewall: String) async throws {
    try await TestHost.with(TestHost.ipv6 + firewall) { host in
      let before = try await host.overlaySettings()
      let overlay = OverlayHost(launcher: host.launcher)
      var peers = [try Self.node(2, families), try Self.node(3, families, isNear: false)]
      func apply(_ peers: [OverlayPlan.Node]) async throws -> String {
        let plan = try OverlayPlan.test(Self.node(1, families), peers)
        try await overlay.prepare(for: plan)
        #expect(try await overlay.apply(plan) == [])
        return try await host.shell(
          """
          ip -4 route; ip -6 route; ip neigh show nud permanent; bridge fdb show dev taffrail-vxlan
          nft -s list ruleset | sort
          """)
      }
      let (empty, full) = (try await apply([]), try await apply(peers))
      #expect(full.contains("fd00:1:0:2::/64 via 2001:db8:a::2 dev uplink"))
      #expect(full.contains("fd00:1:0:3::/64 via fe80::7a:"))
      #expect(full.contains("dst \(peers[1].address)"))
      #expect(firewall.contains("nft") == full.contains("nd-neighbor-solicit accept"))
      peers[0].requiresTunnel = true
      #expect(try await apply(peers).contains("fd00:1:0:2::/64 via fe80::7a:"))
      #expect(try await apply([]) == empty)

      let values = try await host.shell(
        "cd /proc/sys/net; cat ipv6/conf/all/forwarding ipv6/conf/uplink/accept_ra ipv4/ip_forward")
      #expect(values == "1\n2\n\(families.count - 1)\n")
      #expect(await !host.pings("2001:db8:b::2", from: "lan"), "the host became a router")
      for _ in 0..<2 { #expect(await overlay.remove() == []) }
      #expect(try await host.overlaySettings() == before)
    }
  }

  @Test(.enabled(if: TestHost.isSupported))
  func anIPv4NodeLeavesIPv6Alone() async throws {
    try await TestHost.with(TestHost.ipv6) { host in
      let state = """
        grep -rs . /proc/sys/net/ipv6/conf | grep -v vxlan | sort
        nft list tables ip6; ip -6 route show table all proto 77
        """
      let before = try await host.shell(state)
      let overlay = OverlayHost(launcher: host.launcher)
      let plan = try OverlayPlan.test(Self.node(1, [.ipv4]), [Self.node(2, [.ipv4])])
      try await overlay.prepare(for: plan)
      #expect(try await overlay.apply(plan) == [])
      #expect(try await host.shell(state) == before)
      #expect(await overlay.removeNetwork() == [])
      let rest = "nft list tables; ip route show proto 77; cat /proc/sys/net/ipv4/ip_forward"
      #expect(try await host.shell(rest) == "1\n")
    }
  }
}
