import JSONDocument
import KubernetesCore
import TestSupport
import Testing

@testable import ServiceProxy

@Suite struct IncrementalRulesTests {
  /// Returns the ports of a random Service. Addresses come from small pools, so that they collide.
  static func ports(of name: String, _ family: IPFamily, _ random: inout SplitMix64) throws
    -> [ServiceTable.Port]
  {
    func number(_ limit: Int) -> Int { .random(in: 0..<limit, using: &random) }
    func pick(_ values: JSONValue...) -> JSONValue { values[number(values.count)] }
    guard number(6) > 0 else { return [] }
    let ports: [JSONValue] = ["a", "b"].prefix(1 + number(2)).map {
      [
        "name": .string($0), "port": JSONValue(80 + number(2)),
        "protocol": pick("TCP", "UDP", "SCTP"), "nodePort": pick(0, 30_000, 30_001),
      ]
    }
    let spec: JSONValue = [
      "clusterIP": .string("10.96.0.\(number(8))"), "ports": .array(ports),
      "externalIPs": pick([], ["192.0.2.1"], ["10.96.0.1"]),
      "sessionAffinity": pick("None", "None", "ClientIP"),
      "internalTrafficPolicy": pick("Cluster", "Local"),
      "externalTrafficPolicy": pick("Cluster", "Local"),
      "loadBalancerSourceRanges": pick([], ["10.0.0.0/8", "192.0.2.0/24"]),
    ]
    let ingress: [JSONValue] = (0..<[0, 1, 9][number(3)]).map { ["ip": .string("192.0.2.\($0)")] }
    let endpoints: [JSONValue] = (0..<number(4)).map { _ in
      ["addresses": [.string("10.244.1.\(number(6))")], "nodeName": pick("here", "there")]
    }
    let service: JSONValue = [
      "metadata": ["name": .string(name)], "spec": spec,
      "status": ["loadBalancer": ["ingress": .array(ingress)]],
    ]
    let slice: JSONValue = [
      "metadata": ["labels": ["kubernetes.io/service-name": .string(name)]], "addressType": "IPv4",
      "ports": .array(ports), "endpoints": .array(endpoints),
    ]
    return ServiceTable(
      services: [try family.fixture(json: service)], slices: [try family.fixture(json: slice)],
      nodeName: "here", family: family
    ).ports
  }

  /// The objects that `nft --json list ruleset` prints, without handles and in a fixed order.
  static func kernelState(after transactions: [String]) throws -> [String] {
    let listing = try JSONValue(parsing: ServiceProxyTests.print(transactions, options: "--json"))
    var positions: [JSONValue: Int] = [:]
    return (listing["nftables"]?.arrayValue ?? []).flatMap { $0.objectValue ?? [:] }.map { entry in
      var object = entry.value
      object["handle"] = nil
      object["elem"] = object["elem"]?.arrayValue.map { .array($0.sorted { $0.text < $1.text }) }
      if let chain = object["chain"] {
        positions[chain, default: 0] += 1
        object["position"] = JSONValue(positions[chain, default: 0])
      }
      return entry.key + object.text
    }.sorted()
  }

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"), arguments: 0..<6)
  func updatesLeaveTheKernelAsARebuildDoes(seed: Int) throws {
    var random = SplitMix64(seed: UInt64(seed))
    let family = IPFamily.allCases[seed % 2]
    var ruleset = ServiceProxyTests.ruleset([], family: family)
    var services: [ObjectKey: [ServiceTable.Port]] = [:]
    var transactions = [ruleset.takeReplacement()]
    var rebuilt = ruleset
    for _ in 0..<25 {
      for _ in 0..<Int.random(in: 1...3, using: &random) {
        let key = ObjectKey(namespace: "", name: "s\(Int.random(in: 0..<6, using: &random))")
        services[key] = try Self.ports(of: key.name, family, &random)
        ruleset.set(services[key] ?? [], of: key)
      }
      transactions.append(ruleset.takeUpdate())
      rebuilt = ServiceProxyTests.ruleset(services.values.flatMap { $0 }, family: family)
      #expect(ruleset.objects.values == rebuilt.objects.values)
    }
    let expected = try Self.kernelState(after: [rebuilt.takeReplacement()])
    #expect(try Self.kernelState(after: transactions) == expected)
  }

  @Test func anUpdateDoesNotDependOnOtherServices() throws {
    let port = try TrafficPolicyTests.table([TrafficPolicyTests.here]).ports[0]
    let updates = [1, 200].map { count in
      var ruleset = ServiceProxyTests.ruleset(
        (0...count).map { number in
          var port = port
          (port.service, port.clusterIPs) = ("s\(number)", ["10.96.1.\(number)"])
          port.nodePort += number
          return port
        })
      let chains = ruleset.takeReplacement().split(separator: "add chain").count
      ruleset.set([], of: ObjectKey(namespace: "demo", name: "s0"))
      return "\(chains) " + ruleset.takeUpdate()
    }
    #expect(updates[0] == updates[1] && updates[0].contains("delete element"))
  }
}
