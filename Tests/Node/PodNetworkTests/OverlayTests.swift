import JSONDocument
import KubernetesCore
import Testing

@testable import PodNetwork

@Suite struct OverlayTests {
  private func node(_ networks: String, _ pods: String, tunnel: Bool = false) throws
    -> OverlayPlan.Node
  {
    try .test(networks, pods, tunnel: tunnel)
  }

  private func plan(_ peers: [OverlayPlan.Node]) throws -> OverlayPlan {
    try .test(node("192.0.2.1/24", "10.1.0.0/24"), peers)
  }

  @Test func peersGetAPlainRouteATunnelOrNothing() throws {
    let peers = [
      try node("192.0.2.2/24", "10.1.1.0/24"), try node("203.0.113.3/24", "10.1.2.0/24"),
      try node("192.0.2.4/32", "10.1.3.0/24"),
      try node("192.0.2.5/24", "10.1.4.0/24", tunnel: true),
      try node("192.0.2.6/24", "10.1.0.0/25"), try node("192.0.2.7/24", "10.1.1.0/24"),
      try node("192.0.2.8/24", "0.0.0.0/0"), try node("192.0.2.1/24", "10.1.9.0/24"),
    ]
    let plan = try plan(peers)
    #expect(plan.peers == Array(peers[..<4]) && plan.tunneledPeers == Array(peers[1..<4]))
    #expect(plan.mtu == 1_450)
  }

  private func upstream(_ address: String, _ pods: String) throws -> OverlayPlan.Node {
    var peer = try node(address + "/32", pods)
    peer.hasTunnel = false
    return peer
  }

  @Test(.enabled(if: TestHost.isSupported))
  func upstreamNodesGetAPlainRouteOrAWarning() async throws {
    let peers = [
      try upstream("192.0.2.2", "10.1.1.0/24"), try upstream("203.0.113.3", "10.1.2.0/24"),
    ]
    func plan(_ peers: [OverlayPlan.Node]) throws -> OverlayPlan {
      try .test(node("192.0.2.1/24", "10.1.0.0/24", tunnel: true), peers)
    }
    try await TestHost.with("") { host in
      let overlay = OverlayHost(launcher: host.launcher)
      try await overlay.prepare(for: plan([]))
      let warnings = try await overlay.apply(try plan(peers))
      #expect(warnings.count == 1 && warnings.joined().contains("10.1.2.0/24"))
      let routes = try await host.shell("ip -4 route; bridge fdb show dev taffrail-vxlan")
      #expect(routes.contains("10.1.1.0/24 via 192.0.2.2 dev uplink"))
      #expect(!routes.contains("10.1.2.0") && !routes.contains("02:7a:0a:01:01:00"))
      let rules = try await host.shell("nft list table ip taffrail-overlay")
      #expect(rules.contains("192.0.2.2") && rules.contains("203.0.113.3"))

      // An administrator's route stays, and that of a node that moves off the subnet goes.
      _ = try await host.shell("ip route add 10.1.2.0/24 via 192.0.2.9")
      _ = try await overlay.apply(try plan([try upstream("203.0.113.2", "10.1.1.0/24"), peers[1]]))
      let later = try await host.shell("ip -4 route")
      #expect(later.contains("10.1.2.0/24 via 192.0.2.9") && !later.contains("10.1.1.0"))
      #expect(await overlay.remove() == [])
    }
  }

  @Test func listeningPortsAreThoseThatTheNodeAddressReaches() throws {
    let sockets = [
      "tcp 0.0.0.0:22", "tcp [::]:22", "tcp *:80", "tcp 127.0.0.1:25", "tcp 192.0.2.1:6443",
      "tcp 192.0.2.9:81", "udp 0.0.0.0%eth0:68", "udp 0.0.0.0:40000", "tcp [2001:db8::1]:82",
    ].map { $0.split(separator: " ").joined(separator: " LISTEN 0 128 ") + " *:*\n" }
    let addresses = try #require(IPAddresses(parsing: "192.0.2.1"))
    #expect(
      OverlayHost.listeningPorts(in: sockets.joined(), addresses: addresses)
        == ["TCP/22", "TCP/6443", "TCP/80", "UDP/68"])
    let ipv6 = try #require(IPAddresses(parsing: "2001:db8::1"))
    #expect(
      OverlayHost.listeningPorts(in: sockets.joined(), addresses: ipv6)
        == ["TCP/22", "TCP/80", "TCP/82"])
  }

  @Test(
    .enabled(if: TestHost.isSupported),
    arguments: [
      "", "iptables-legacy -P FORWARD DROP; iptables-legacy -P INPUT DROP",
      "nft 'table inet f { chain c { type filter hook forward priority 0; policy drop; }; }'",
    ])
  func theHostConvergesAndIsRestored(firewall: String) async throws {
    try await TestHost.with(firewall) { host in
      let before = try await host.settings()
      let overlay = OverlayHost(launcher: host.launcher)
      let peers = [
        try node("192.0.2.2/24", "10.1.1.0/24"), try node("203.0.113.3/24", "10.1.2.0/24"),
      ]
      let state = "ip -4 route; ip -4 neigh show nud permanent; bridge fdb show dev taffrail-vxlan"
      var states: [String] = []
      for count in [0, 2, 2, 0] {
        try await overlay.prepare(for: plan([]))
        #expect(try await overlay.apply(try plan(Array(peers.prefix(count)))) == [])
        states.append(try await host.shell(state))
      }
      #expect(states[0] == states[3] && states[1] == states[2])
      #expect(states[1].contains("10.1.1.0/24 via 192.0.2.2 dev uplink"))
      #expect(states[1].contains("02:7a:0a:01:02:00 dst 203.0.113.3"))
      #expect(await !host.pings(TestHost.other, from: "lan"), "the host became a router")
      for _ in 0..<2 { #expect(await overlay.remove() == []) }
      #expect(try await host.settings() == before)
    }
  }
}
