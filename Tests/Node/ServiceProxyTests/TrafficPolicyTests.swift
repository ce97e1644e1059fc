import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// Which clients get which endpoints. The expected values are what kube-proxy's rules said of the same
/// objects.
struct TrafficPolicyTests {
  private static func endpoint(
    _ address: String, _ node: String, ready: Bool = true, serving: Bool = true,
    terminating: Bool = false, _ hints: JSONValue = [:]
  ) -> JSONValue {
    [
      "addresses": [.string(address), "10.244.9.9"], "nodeName": .string(node), "hints": hints,
      "conditions": [
        "ready": .bool(ready), "serving": .bool(serving), "terminating": .bool(terminating),
      ],
    ]
  }

  static let here = endpoint("10.244.1.2", "worker-1")
  static let there = endpoint("10.244.2.3", "worker-2")
  static let leavingHere = endpoint("10.244.1.2", "worker-1", ready: false, terminating: true)
  static let leavingThere = endpoint("10.244.2.3", "worker-2", ready: false, terminating: true)
  static let unready = endpoint("10.244.1.2", "worker-1", ready: false)

  static func table(_ endpoints: [JSONValue], _ spec: JSONValue = [:], _ status: JSONValue = [:])
    throws -> ServiceTable
  {
    var service = try ServiceProxyTests.service()
    for (key, value) in spec.objectValue ?? [:] { service.set(value, at: "spec", key) }
    service["status"] = status
    var slice = try ServiceProxyTests.slice("")
    slice["endpoints"] = .array(endpoints)
    return ServiceTable(
      services: [service], slices: [slice], nodeName: "worker-1", zone: "a", family: .ipv4)
  }

  @Test(
    arguments: [
      ([here, there], ["10.244.1.2", "10.244.2.3"], ["10.244.1.2"]), ([there], ["10.244.2.3"], []),
      ([leavingHere, leavingThere], ["10.244.1.2", "10.244.2.3"], ["10.244.1.2"]),
      // Each policy falls back by itself (KEP-1669).
      ([leavingHere, there], ["10.244.2.3"], ["10.244.1.2"]), ([unready], [], []), ([], [], []),
      // Hints are about the cluster's endpoints alone.
      (
        [
          endpoint("10.244.1.2", "worker-1", ["forZones": [["name": "b"]]]),
          endpoint("10.244.2.3", "worker-2", ["forZones": [["name": "a"]]]),
        ], ["10.244.2.3"], ["10.244.1.2"]
      ),
    ] as [([JSONValue], [String], [String])])
  func endpoints(_ endpoints: [JSONValue], cluster: [String], local: [String]) throws {
    let choice = try #require(try Self.table(endpoints).ports.first?.choice)
    #expect(choice.cluster.map(\.address) == cluster)
    #expect(choice.local.map(\.address) == local)
  }

  /// Of one map of the ruleset, by their keys.
  private static func verdicts(_ map: String, _ table: ServiceTable) -> [String: String] {
    var found: [String: String] = [:]
    for case (.element(map, let key), let verdict) in ServiceProxyTests.ruleset(table.ports).objects
      .values
    {
      found[key.filter { $0 != " " }] = verdict
    }
    return found
  }

  @Test(
    arguments: [
      // Without any endpoint clients are told so; where only none is local, packets are dropped.
      ([], "Cluster", "Cluster", "goto refuse", "goto refuse"),
      ([there], "Cluster", "Local", nil, "drop"), ([there], "Local", "Cluster", "drop", nil),
      ([here], "Local", "Local", nil, nil),
      ([unready], "Local", "Local", "goto refuse", "goto refuse"),
    ] as [([JSONValue], JSONValue, JSONValue, String?, String?)])
  func refusals(
    _ endpoints: [JSONValue], inside: JSONValue, outside: JSONValue, cluster: String?, node: String?
  ) throws {
    let table = try Self.table(
      endpoints,
      [
        "internalTrafficPolicy": inside, "externalTrafficPolicy": outside,
        "externalIPs": ["192.0.2.9"],
      ])
    let refused = Self.verdicts("refused-services", table)
    #expect(refused["10.96.0.9.tcp.80"] == cluster && refused["192.0.2.9.tcp.80"] == node)
    #expect(Self.verdicts("refused-node-ports", table)["tcp.30080"] == node)
    // What runs on the node gets an endpoint all the same.
    let isForwarded = Self.verdicts("services", table)["192.0.2.9.tcp.80"] != nil
    #expect(isForwarded == (endpoints != [] && endpoints != [Self.unready]))
  }

  @Test func balancers() throws {
    let spec: JSONValue = [
      "type": "LoadBalancer", "loadBalancerSourceRanges": ["192.0.2.0/24", "::/0"],
    ]
    let status: JSONValue = [
      "loadBalancer": [
        "ingress": [["ip": "198.51.100.1"], ["ip": "198.51.100.2", "ipMode": "Proxy"]]
      ]
    ]
    let table = try Self.table([Self.here], spec, status)
    #expect(
      Self.verdicts("guarded", table) == [
        "198.51.100.1.tcp.80": "goto service/demo/web/http/tcp/sources"
      ])
    let services = Self.verdicts("services", table)
    #expect(services["198.51.100.1.tcp.80"] != nil && services["198.51.100.2.tcp.80"] == nil)
    var open = spec
    open["loadBalancerSourceRanges"] = ["10.0.0.0/8", "0.0.0.0/0"]
    #expect(Self.verdicts("guarded", try Self.table([Self.here], open, status)) == [:])
  }

  /// An external address may be any, and `nft` refuses all rules for one key with two verdicts.
  @Test func nobodyTakesAnothersAddress() throws {
    var thief = try ServiceProxyTests.service(#""externalIPs":["10.96.0.9"],"#)
    thief.set("a-thief", at: "metadata", "name")
    thief.set("10.96.0.7", at: "spec", "clusterIP")
    thief.set(["10.96.0.7"], at: "spec", "clusterIPs")
    var slice = try ServiceProxyTests.slice(ServiceProxyTests.two)
    slice.set("a-thief", at: "metadata", "labels", "kubernetes.io/service-name")
    let table = ServiceTable(
      services: [thief, try ServiceProxyTests.service()],
      slices: [slice, try ServiceProxyTests.slice(ServiceProxyTests.two)], nodeName: "worker-1",
      family: .ipv4)
    #expect(Self.verdicts("services", table)["10.96.0.9.tcp.80"] == "goto cluster-ip-2")
  }

  @Test func healthOfServices() throws {
    let spec: JSONValue = [
      "type": "LoadBalancer", "externalTrafficPolicy": "Local", "healthCheckNodePort": 31_000,
    ]
    for (endpoints, count) in [([Self.here, Self.there], 1), ([Self.leavingHere, Self.there], 0)] {
      let check = try #require(try Self.table(endpoints, spec).healthChecks.first)
      #expect(check.port == 31_000 && check.localEndpoints == count)
      let answer = check.answer(isProxyHealthy: true)
      #expect(answer.isGood == (count > 0) && answer.weight == count)
      let body = try JSONValue(parsing: answer.body)
      #expect(
        body == [
          "service": ["namespace": "demo", "name": "web"], "localEndpoints": JSONValue(count),
          "serviceProxyHealthy": true,
        ])
      #expect(!check.answer(isProxyHealthy: false).isGood)
    }
    #expect(try Self.table([Self.here], ["healthCheckNodePort": 31_000]).healthChecks.isEmpty)
  }

  @Test func healthOfTheProxy() throws {
    func at(_ seconds: Int64) -> Timestamp { Timestamp(milliseconds: seconds * 1_000) }
    var health = ProxyHealth()
    #expect(health.answer(node: nil, at: at(0)).isGood, "it has just begun")
    health.changed(.ipv4, at: at(0))
    health.changed(.ipv4, at: at(50))
    #expect(health.isHealthy(at: at(59)) && !health.isHealthy(at: at(60)))
    health.updated(.ipv4, at: at(70))
    #expect(health.answer(node: .staying, at: at(900)).isGood)
    let tainted: JSONValue = [
      "spec": ["taints": [["key": "ToBeDeletedByClusterAutoscaler", "effect": "NoSchedule"]]]
    ]
    for node in [nil, tainted, ["metadata": ["deletionTimestamp": "2026-01-01T00:00:00Z"]]] {
      let answer = health.answer(node: .init(node), at: at(900))
      #expect(!answer.isGood)
      let body = try JSONValue(parsing: answer.body)
      #expect(body["nodeEligible"] == false && body["healthy"] == true)
      #expect(body["lastUpdated"] == "1970-01-01T00:01:10.000000Z")
    }
  }
}
