import JSONDocument
import KubernetesCore
import Logging
import MetricFamilies
import Testing

@testable import ServiceProxy

@Suite struct DualStackTests {
  private func table(_ family: IPFamily, _ spec: JSONValue) throws -> ServiceTable {
    var service = try ServiceProxyTests.service()
    for (key, value) in spec.objectValue ?? [:] { service.set(value, at: "spec", key) }
    service["status"] = ["loadBalancer": ["ingress": [["ip": "192.0.2.8"], ["ip": "2001:db8::8"]]]]
    let slice = try ServiceProxyTests.slice(#"{"addresses":["10.244.1.2"]}"#)
    return ServiceTable(
      services: [service], slices: [slice, try IPFamily.ipv6.fixture(json: slice)],
      nodeName: "here",
      family: family)
  }

  @Test(arguments: [
    (IPFamily.ipv4, "10.96.0.9 192.0.2.7 192.0.2.8 10.0.0.0/8 10.244.1.2"),
    (.ipv6, "fd00::9 2001:db8::7 2001:db8::8 fd00::/8 fd00:10:244:1::2"),
  ])
  func eachFamilyTakesItsOwnAddresses(family: IPFamily, expected: String) throws {
    let spec: JSONValue = [
      "clusterIPs": ["10.96.0.9", "fd00::9"],
      "externalIPs": ["192.0.2.7", "2001:db8::7", "2001:DB8:0::7", "::ffff:192.0.2.6", "::1 }"],
      "loadBalancerSourceRanges": ["10.0.0.0/8", " fd00::1/8"],
    ]
    let port = try #require(try table(family, spec).ports.first)
    let addresses =
      port.clusterIPs + port.outsideIPs + (port.balancerClients ?? [])
      + port.endpoints.map(\.address)
    #expect(addresses.joined(separator: " ") == expected)
  }

  @Test func aSingleStackServiceHasNoPortsInTheOtherFamily() throws {
    #expect(try table(.ipv6, ["externalIPs": ["2001:db8::7"]]).ports.isEmpty)
  }

  @Test func sourceRangesOfOneFamilyCloseTheOther() throws {
    let spec: JSONValue = ["clusterIPs": ["fd00::9"], "loadBalancerSourceRanges": ["10.0.0.0/8"]]
    #expect(try table(.ipv6, spec).ports.first?.balancerClients == [])
  }

  @Test(.enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"))
  func theLongestNamesFit() throws {
    var port = try #require(
      try table(.ipv6, ["clusterIPs": ["fd00::9"], "sessionAffinity": "ClientIP"]).ports.first)
    let name = String(repeating: "n", count: 63)
    (port.namespace, port.service, port.name, port.transport) = (name, name, name, "sctp")
    let address = "fd00:1111:2222:3333:4444:5555:6666:7777"
    port.choice.cluster = [.init(address: address, port: 65_535, isLocal: false)]
    var ruleset = ServiceProxyTests.ruleset([port], family: .ipv6)
    #expect(try ServiceProxyTests.print([ruleset.takeReplacement()]).contains("[\(address)]:65535"))
  }

  @Test func oneStaleFamilyMakesTheProxyUnhealthy() throws {
    var health = ProxyHealth()
    let start = Timestamp(milliseconds: 0)
    health.updated(.ipv6, at: start)
    health.changed(.ipv6, at: start)
    health.updated(.ipv4, at: start)
    let answer = health.answer(node: nil, at: start.adding(seconds: 60))
    let status = try JSONValue(parsing: answer.body)["status"]
    #expect(!answer.isGood)
    #expect(status?.at("IPv4", "healthy") == true && status?.at("IPv6", "healthy") == false)
  }

  @Test func healthChecksCountTheEndpointsOfTheProbesFamily() {
    let ports = HealthPorts(families: [.ipv4, .ipv6], node: { nil }, logger: Logger(label: "test"))
    func check(_ port: Int, _ count: Int) -> ServiceTable.HealthCheck {
      .init(namespace: "demo", service: "web", port: port, localEndpoints: count)
    }
    ports.set([check(31_000, 1), check(31_001, 3)], of: .ipv4)
    ports.set([check(31_000, 2)], of: .ipv6)
    #expect(IPFamily.allCases.map { ports.answer(31_000, "/", family: $0)?.weight } == [1, 2])
    #expect(ports.answer(31_001, "/", family: .ipv6)?.weight == 3)
  }

  @Test func metricsHaveEachSeriesOnce() {
    let all = IPFamily.allCases.map { family in
      var statistics = ProxyStatistics(family: family, now: .now)
      statistics.serviceChanged(now: .now)
      statistics.sliceChanged(.init(namespace: "n", name: "s"), old: nil, new: nil, now: .now)
      return statistics
    }
    let lines = MetricFamily.text(ProxyStatistics.metrics(all)).split(separator: "\n")
    let series = lines.map { $0.hasPrefix("#") ? $0 : $0.prefix { $0 != " " } }
    #expect(Set(series).count == series.count)
    for line in [
      "service_changes_total 1", "endpoint_changes_total 2",
      #"duration_seconds_count{ip_family="IPv4"} 0"#,
      #"duration_seconds_count{ip_family="IPv6"} 0"#,
    ] {
      #expect(lines.contains("kubeproxy_sync_proxy_rules_\(line)"))
    }
  }

  @Test(arguments: [
    ("", [IPFamily.ipv4, .ipv6], ""), ("0.0.0.0", [.ipv4], ""), ("::", [.ipv6], ""),
    ("2001:DB8::1", [.ipv6], "2001:db8::1"), ("192.0.2.1", [.ipv4], "192.0.2.1"),
  ])
  func hostIPSelectsTheFamily(hostIP: String, families: [IPFamily], bound: String) throws {
    let pod = try HostPortTests.pod(#"{"containerPort":80,"hostPort":80,"hostIP":"\#(hostIP)"}"#)
    let ports = HostPort.of(pod, addresses: ["fd00::2", "10.244.1.2"])
    #expect(ports.map(\.family) == families)
    #expect(ports.allSatisfy { $0.hostAddress == bound && $0.family.address($0.address) != nil })
  }

  @Test func exceptionsSplitAnIPv6Block() {
    let ranges = NetworkPolicy.addresses("::/0", except: ["fd00::/16", "ff00::/8", "10.0.0.0/8"])
    let rest = String(repeating: ":ffff", count: 7)
    #expect(
      ranges.map { "\($0.lowerBound)-\($0.upperBound)" } == [
        "::-fcff\(rest)", "fd01::-feff\(rest)",
      ])
  }
}
