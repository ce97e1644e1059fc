import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

@Suite struct ProxyNodeTests {
  private static let pool: String = "taffrail.dev/load-balancer-pool"

  /// Returns the table of a node with the floating address 198.51.100.1, for a Service in the pool
  /// `edge`. 198.51.100.2 is another node's.
  private func table(labels: [String: String], family: IPFamily = .ipv4, isBuiltIn: Bool = true)
    throws -> ServiceTable
  {
    var service = CoreV1.Service(
      try ServiceProxyTests.service(#""externalTrafficPolicy":"Local","#))
    service.metadata.labels[Self.pool] = "edge"
    service.spec.ports = [.init(["name": "http", "port": 80, "nodePort": 30_080])]
    if isBuiltIn { service.status.conditions = [.init(["type": "taffrail.dev/LoadBalancerReady"])] }
    let entries: [(JSONValue, JSONValue)] = [
      ("198.51.100.1", "Proxy"), ("198.51.100.2", "Proxy"), ("192.0.2.1", "VIP"),
    ]
    service.status.loadBalancer.ingress = entries.map {
      .init(["ip": $0, "ipMode": $1, "ports": [["port": 80, "protocol": "TCP"]]])
    }
    var node = CoreV1.Node()
    for (key, value) in labels { node.metadata.labels[key] = value }
    node.status.addresses = [
      .init(["type": "InternalIP", "address": "192.0.2.1"]),
      .init(["type": "ExternalIP", "address": "198.51.100.1"]),
    ]
    let slice = try ServiceProxyTests.slice(#"{"addresses":["10.244.1.2"],"nodeName":"here"}"#)
    return try ServiceTable(
      services: [
        ProxyNode(family.fixture(json: node.json)).forwarded(family.fixture(json: service.json))
      ],
      slices: [family.fixture(json: slice)], nodeName: "here", family: family)
  }

  @Test(
    arguments: [
      ([pool: "edge"], ["198.51.100.1", "192.0.2.1"], 30_080), ([pool: "other"], [], 0),
      ([:], [], 0),
      (
        [pool: "edge", "node.kubernetes.io/exclude-from-external-load-balancers": ""],
        ["192.0.2.1"], 30_080
      ),
    ] as [([String: String], [String], Int)])
  func forwardsItsOwnAddressesForItsPool(
    labels: [String: String], addresses: [String], nodePort: Int
  ) throws {
    let port = try #require(table(labels: labels).ports.first)
    #expect(port.balancerIPs == addresses && port.nodePort == nodePort && !port.clusterIPs.isEmpty)
  }

  @Test func anotherLoadBalancerKeepsItsMode() throws {
    #expect(
      try table(labels: [Self.pool: "edge"], isBuiltIn: false).ports.first?.balancerIPs == [
        "192.0.2.1"
      ])
  }

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: ["edge", "other"], IPFamily.allCases)
  func aFloatingAddressNeedsNoNewRules(pool: String, family: IPFamily) throws {
    var ruleset = ServiceProxyTests.ruleset(
      try table(labels: [Self.pool: pool], family: family).ports, family: family)
    let traffic = family.traffic(
      links: ["pod": "10.244.1", "client": "192.0.2"],
      setUp: "ip addr add 198.51.100.1/32 dev client",
      """
      \(IPFamily.probes)
      listen("pod")
      for port in 80, 30080: probe("client", "198.51.100.1", port)
      probe("pod", "198.51.100.1", 80)
      """)
    let results = try ServiceProxyTests.print([ruleset.takeReplacement()], then: traffic)
    let expected =
      pool == "edge" ? "pod<192.0.2.2 pod<192.0.2.2 pod<10.244.1.1" : "refused refused refused"
    #expect(results.split(separator: "\n").joined(separator: " ") == family.fixture(expected))
  }
}
