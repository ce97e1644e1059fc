import ChildProcesses
import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

struct HostPortTests {
  static func pod(_ ports: String, _ extra: String = "") throws -> JSONValue {
    try JSONValue(parsing: #"{"spec":{\#(extra)"containers":[{"ports":[\#(ports)]}]}}"#)
  }

  static let three = """
    {"containerPort":8080,"hostPort":54323},
    {"containerPort":8080,"hostPort":54323,"hostIP":"127.0.0.1","protocol":"TCP"},
    {"containerPort":8081,"hostPort":54323,"hostIP":"0.0.0.0","protocol":"UDP"}
    """

  @Test func findsThePortsOfAPod() throws {
    let ports = HostPort.of(try Self.pod(Self.three), addresses: ["10.244.1.2"])
    #expect(ports.map(\.hostAddress) == ["", "127.0.0.1", ""])
    #expect(ports.map(\.transport) == ["tcp", "tcp", "udp"])
    #expect(HostPort.of(try Self.pod(Self.three), addresses: [""]).isEmpty)
    for (ports, extra) in [
      (Self.three, #""hostNetwork":true,"#), (#"{"containerPort":80}"#, ""),
      (#"{"containerPort":80,"hostPort":1,"hostIP":"1; flush ruleset"}"#, ""),
      (#"{"containerPort":80,"hostPort":1,"protocol":"TCP; x"}"#, ""),
    ] {
      #expect(HostPort.of(try Self.pod(ports, extra), addresses: ["10.244.1.2"]).isEmpty)
    }
  }

  @Test func putsPortsOfOneAddressFirst() throws {
    let ports = HostPort.of(try Self.pod(Self.three), addresses: ["10.244.1.2"])
    let text = HostPortRules(family: .ipv4, ports: ports).text
    let bound = try #require(
      text.range(of: "ip daddr 127.0.0.1 meta l4proto tcp th dport 54323 dnat"))
    let all = try #require(
      text.range(of: "  meta l4proto tcp th dport 54323 dnat to 10.244.1.2:8080"))
    #expect(bound.lowerBound < all.lowerBound)
    #expect(text.contains("meta l4proto udp th dport 54323 dnat to 10.244.1.2:8081"))
  }

  @Test func knowsWhichUDPPortsLeadElsewhere() throws {
    func rules(_ address: String) throws -> HostPortRules {
      HostPortRules(
        family: .ipv4, ports: HostPort.of(try Self.pod(Self.three), addresses: [address]))
    }
    let before = try rules("10.244.1.2")
    #expect(before.udpPorts(changedFrom: before) == [])
    #expect(try rules("10.244.1.3").udpPorts(changedFrom: before) == [54323])
    #expect(HostPortRules(family: .ipv4, ports: []).udpPorts(changedFrom: before) == [54323])
    let tcp = HostPortRules(family: .ipv4, ports: before.ports.filter { $0.transport == "udp" })
    #expect(tcp.udpPorts(changedFrom: before) == [], "connections of TCP begin anew by themselves")
  }

  @Test(
    .enabled(
      if: ServiceProxyTests.canRunRules,
      "needs root, /usr/sbin/nft and unshare: run tools/test as root"))
  func isTakenByNFT() throws {
    let ports = HostPort.of(try Self.pod(Self.three), addresses: ["10.244.1.2"])
    let rules = HostPortRules(family: .ipv4, ports: ports)
    let printed = try ServiceProxyTests.print([rules.text, rules.text])
    #expect(printed.contains("dnat to 10.244.1.2:8081"))
    #expect(
      !(try ServiceProxyTests.print([rules.text, HostPortRules(family: .ipv4, ports: []).text]))
        .contains("dnat"))
  }

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: IPFamily.allCases)
  func forwardsPackets(family: IPFamily) throws {
    let pod = try Self.pod(
      family.fixture(
        #"{"containerPort":8080,"hostPort":80},{"containerPort":8080,"hostPort":81,"hostIP":"192.0.2.1"}"#
      ))
    let rules = HostPortRules(
      family: family, ports: HostPort.of(pod, addresses: [family.fixture("10.244.1.2")]))
    let traffic = family.traffic(
      links: ["pod": "10.244.1", "client": "192.0.2"],
      setUp: "echo 1 >\(HostPorts.loopbackRouting)",
      """
      \(IPFamily.probes)
      listen("pod")
      for client in "client", "node", "pod": probe(client, "192.0.2.1", 80)
      probe("client", "192.0.2.1", 81)
      probe("client", "10.244.1.1", 81)
      probe("node", "\(family == .ipv4 ? "127.0.0.1" : "::1")", 80)
      """)
    #expect(
      try ServiceProxyTests.lines([rules.text], then: traffic)
        == family.fixture("pod<192.0.2.2 pod<192.0.2.1 pod<10.244.1.1 pod<192.0.2.2 refused ")
        + (family == .ipv4 ? "pod<10.244.1.1" : "refused"))
  }

  @Test(.enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"))
  func forwardsFromIPv6LoopbackForARoutableSource() throws {
    let pod = try Self.pod(#"{"containerPort":8080,"hostPort":80,"hostIP":"::1"}"#)
    let rules = HostPortRules(
      family: .ipv6, ports: HostPort.of(pod, addresses: ["fd00:10:244:1::2"]))
    let traffic = IPFamily.ipv6.traffic(
      links: ["pod": "10.244.1", "client": "192.0.2"],
      """
      \(IPFamily.probes)
      listen("pod")
      probe("node", "::1", 80, source=("192.0.2.1", 0))
      """)
    #expect(try ServiceProxyTests.lines([rules.text], then: traffic) == "pod<fd00:192:0:2::1")
  }
}
