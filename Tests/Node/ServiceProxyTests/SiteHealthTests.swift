import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// The ports that the host 10.0.0.1 forwards, and whether its health check passes.
@Suite struct SiteHealthTests {
  struct Site: Sendable {
    var named: [String] = ["192.0.2.9"]
    var published: [String] = ["192.0.2.9", "10.0.0.1"]
    var claims: String = "TCP/443,TCP/80 of 192.0.2.9 on 10.0.0.1,10.0.0.2"
    var isExcluded: Bool = false
    var hasNodePorts: Bool = true
    var isBuiltIn: Bool = true
    var loadBalancerIP: String = ""
  }

  private static let all: String = "192.0.2.9:443 192.0.2.9:80"
  private static let sites: [(Site, String, Bool)] = [
    (Site(), all, true), (Site(claims: ""), all, true), (Site(isExcluded: true), "", false),
    (Site(named: []), "", false), (Site(named: [], claims: ""), "", false),
    (Site(named: [], published: ["10.0.0.1"]), "", false),
    (Site(published: ["10.0.0.1"], claims: ""), "", false), (Site(published: []), all, false),
    (Site(published: [], claims: "TCP/443 of 192.0.2.9 on 10.0.0.1"), "192.0.2.9:443", false),
    (Site(claims: "TCP/443 of 192.0.2.9 on 10.0.0.1"), "192.0.2.9:443", false),
    (Site(claims: "TCP/443,TCP/80 of 192.0.2.9 on 10.0.0.2"), "", false),
    (
      Site(named: ["192.0.2.1"], published: ["192.0.2.1", "192.0.2.9"]),
      "192.0.2.1:443 192.0.2.1:80", false
    ),
    (Site(named: ["192.0.2.1", "192.0.2.9"]), all, true),
    (Site(claims: "TCP/443,TCP/80 of 192.0.2.2 on 10.0.0.2"), all, true),
    (Site(named: [], published: [], claims: ""), "", true),
    (Site(named: [], published: [], claims: "", hasNodePorts: false), "", false),
    (Site(named: [], published: ["10.0.0.1"], claims: "", hasNodePorts: false), "", true),
    (Site(published: ["10.0.0.1"], claims: "", loadBalancerIP: "10.0.0.1"), "", true),
    (Site(isExcluded: true, isBuiltIn: false), "", true),
  ]

  private static func rules(_ site: Site) throws -> (ServiceTable, ServiceTable.HealthCheck) {
    var node = CoreV1.Node()
    node.status.addresses = ([("InternalIP", "10.0.0.1")] + site.named.map { ("ExternalIP", $0) })
      .map { CoreV1.NodeAddress(["type": .string($0), "address": .string($1)]) }
    if site.isExcluded {
      node.metadata.labels["node.kubernetes.io/exclude-from-external-load-balancers"] = ""
    }
    var service = CoreV1.Service(
      try ServiceProxyTests.service(#""externalTrafficPolicy":"Local","#))
    (service.spec.type, service.spec.healthCheckNodePort) = ("LoadBalancer", 31_000)
    service.spec.loadBalancerIP = site.loadBalancerIP
    service.spec.ports = [.init(["name": "http", "port": 80]), .init(["port": 443])]
    if site.hasNodePorts {
      for index in 0...1 { service.spec.ports[index].nodePort = 30_000 + Int64(index) }
    }
    let ports: JSONValue = [["port": 80, "protocol": "TCP"], ["port": 443, "protocol": "TCP"]]
    service.status.loadBalancer.ingress = site.published.map {
      .init(["ip": .string($0), "ipMode": $0.hasPrefix("10.") ? "VIP" : "Proxy", "ports": ports])
    }
    if site.isBuiltIn {
      service.status.conditions = [
        .init(["type": "taffrail.dev/LoadBalancerReady"]),
        .init(["type": "taffrail.dev/PortsHeld", "message": .string(site.claims)]),
      ]
    }
    let proxy = ProxyNode(node.json)
    let slices = [try ServiceProxyTests.slice(#"{"addresses":["10.244.1.2"],"nodeName":"here"}"#)]
    var rules = ServiceRules(
      tableName: "taffrail", nodeName: "here", podRange: try #require(IPRange("10.244.0.0/16")),
      nodePodRange: nil)
    let forwarded = proxy.forwarded(service.json)
    rules.set(
      service.json.key, service: forwarded, slices: slices, zone: nil,
      isForwarded: proxy.forwardsAll(of: service.json, family: .ipv4))
    let checks = rules.takeHealthChecks()
    return (
      ServiceTable(services: [forwarded], slices: slices, nodeName: "here", family: .ipv4),
      try #require(checks?.first)
    )
  }

  @Test(arguments: sites)
  func theCheckPassesOnlyWhereTheSiteIsForwarded(site: Site, forwarded: String, passes: Bool) throws
  {
    let (table, check) = try Self.rules(site)
    let external = table.ports.flatMap { port in
      port.balancerIPs.filter { !$0.hasPrefix("10.") }.map { "\($0):\(port.port)" }
    }
    #expect(external.sorted().joined(separator: " ") == forwarded)
    let answer = check.answer(isProxyHealthy: true)
    #expect(answer.isGood == passes && answer.weight == (passes ? 1 : 0))
    #expect(try JSONValue(parsing: answer.body)["localEndpoints"] == 1)
    #expect(RecordedHealthChecks.claims(of: check, family: .ipv4).isEmpty != passes)
  }

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: IPFamily.allCases)
  func theKernelKeepsThePassingChecks(family: IPFamily) throws {
    let endpoint = ServiceTable.Endpoint(
      address: try #require(family.address(family.fixture("10.244.1.2"))), port: 8_080,
      isLocal: true)
    func check(_ port: Int) -> ServiceTable.HealthCheck {
      .init(namespace: "", service: "", port: port, localEndpoints: 1, endpoint: endpoint)
    }
    var ruleset = ServiceProxyTests.ruleset([], family: family)
    for port in [31_000, 31_001] {
      ruleset.set(check(port), of: .init(namespace: "", name: "\(port)"))
    }
    let first = ruleset.takeReplacement()
    ruleset.set(ServiceTable.HealthCheck?.none, of: .init(namespace: "", name: "31000"))
    let listing = try ServiceProxyTests.print(
      [first, ruleset.takeUpdate()],
      then: "/usr/sbin/nft --json list map \(family.nftName) taffrail health-checks")
    #expect(RecordedHealthChecks.parse(listing, family: family) == [check(31_001)])
  }
}
