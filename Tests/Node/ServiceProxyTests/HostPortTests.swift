import ChildProcesses
import JSONDocument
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
    let ports = HostPort.of(try Self.pod(Self.three), address: "10.244.1.2")
    #expect(ports.map(\.hostAddress) == ["", "127.0.0.1", ""])
    #expect(ports.map(\.transport) == ["tcp", "tcp", "udp"])
    #expect(HostPort.of(try Self.pod(Self.three), address: "").isEmpty)
    for (ports, extra) in [
      (Self.three, #""hostNetwork":true,"#), (#"{"containerPort":80}"#, ""),
      (#"{"containerPort":80,"hostPort":1,"hostIP":"1; flush ruleset"}"#, ""),
      (#"{"containerPort":80,"hostPort":1,"protocol":"TCP; x"}"#, ""),
    ] {
      #expect(HostPort.of(try Self.pod(ports, extra), address: "10.244.1.2").isEmpty)
    }
  }

  @Test func putsPortsOfOneAddressFirst() throws {
    let ports = HostPort.of(try Self.pod(Self.three), address: "10.244.1.2")
    let text = HostPortRules(ports: ports).text
    let bound = try #require(
      text.range(of: "ip daddr 127.0.0.1 meta l4proto tcp th dport 54323 dnat"))
    let all = try #require(
      text.range(of: "  meta l4proto tcp th dport 54323 dnat to 10.244.1.2:8080"))
    #expect(bound.lowerBound < all.lowerBound)
    #expect(text.contains("meta l4proto udp th dport 54323 dnat to 10.244.1.2:8081"))
  }

  @Test func knowsWhichUDPPortsLeadElsewhere() throws {
    func rules(_ address: String) throws -> HostPortRules {
      HostPortRules(ports: HostPort.of(try Self.pod(Self.three), address: address))
    }
    let before = try rules("10.244.1.2")
    #expect(before.udpPorts(changedFrom: before) == [])
    #expect(try rules("10.244.1.3").udpPorts(changedFrom: before) == [54323])
    #expect(HostPortRules(ports: []).udpPorts(changedFrom: before) == [54323])
    let tcp = HostPortRules(ports: before.ports.filter { $0.transport == "udp" })
    #expect(tcp.udpPorts(changedFrom: before) == [], "connections of TCP begin anew by themselves")
  }

  @Test(
    .enabled(
      if: ServiceProxyTests.canRunRules,
      "needs root, /usr/sbin/nft and unshare: run tools/test as root"))
  func isTakenByNFT() throws {
    let ports = HostPort.of(try Self.pod(Self.three), address: "10.244.1.2")
    let rules = HostPortRules(ports: ports)
    let printed = try ServiceProxyTests.print([rules.text, rules.text])
    #expect(printed.contains("dnat to 10.244.1.2:8081"))
    #expect(
      !(try ServiceProxyTests.print([rules.text, HostPortRules(ports: []).text])).contains("dnat"))
  }
}
