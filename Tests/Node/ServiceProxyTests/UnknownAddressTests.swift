import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// The rules for an isolated pod that has an address which the kubelet does not know.
@Suite struct UnknownAddressTests {
  private static let node: String = "10.0.1.0/24,fd00:10:0:1::/64"
  private static let cluster: String = "10.0.0.0/16,fd00:10::/48"
  private static let both: [String] = ["10.0.1.3", "fd00:10:0:1::3"]

  private static func pod(_ name: String, _ addresses: [String], isRunning: Bool = true) throws
    -> PolicyPod
  {
    var object = try NetworkPolicyTests.pod(name, "10.0.0.0", node: "here")
    if isRunning { object.set([["state": ["running": [:]]]], at: "status", "containerStatuses") }
    var pod = try #require(PolicyPod(object))
    pod.setAddresses(addresses)
    return pod
  }

  /// The policy selects the pod x/a.
  private static func policy(_ types: String = #""Ingress""#) throws -> NetworkPolicy {
    try NetworkPolicyTests.policy(#"\#(NetworkPolicyTests.a),"policyTypes":[\#(types)]"#)
  }

  @Test(
    arguments: [
      (node, ["10.0.1.2"], false, both, ["fd00:10:0:1::/64"]),
      (node, ["fd00:10:0:1::2"], true, both, ["10.0.1.0/24"]),
      (node, [], true, both, ["10.0.1.0/24", "fd00:10:0:1::/64"]),
      (node, [], false, both, []), (node, both, true, ["10.0.1.2"], []),
      // A third-party CNI plugin.
      ("", ["10.0.1.2"], true, ["10.0.1.3"], ["fd00:10::/48"]), ("", ["10.0.1.2"], true, both, []),
    ] as [(String, [String], Bool, [String], [String])])
  func blocksTheRangeOfAMissingAddress(
    nodeRanges: String, selected: [String], isRunning: Bool, other: [String], blocked: [String]
  ) throws {
    let unknown = UnknownAddressGuard(
      nodeRanges: IPRanges(parsing: nodeRanges), clusterRanges: IPRanges(parsing: Self.cluster))
    // As after a kubelet restart, when only the API has reported the pods.
    let pods = PolicyPod.joined(
      [try Self.pod("x/a", selected, isRunning: isRunning), try Self.pod("x/b", other)], own: [])
    let policies = [try Self.policy()]
    let blocks = [IPFamily.ipv4, .ipv6].compactMap {
      unknown.block($0, policies: policies, pods: pods)
    }
    #expect(blocks.map(\.range.canonicalText) == blocked)
  }

  /// The pod a is isolated and has no known address, b is known, and "far" is on another node.
  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: IPFamily.allCases, ["Ingress", "Egress", "lifted"])
  func dropsTheTrafficOfUnknownAddresses(family: IPFamily, type: String) throws {
    let ranges = IPRanges(parsing: family.fixture("10.0.0.0/16"))
    let pods = [try Self.pod("x/a", []), try Self.pod("x/b", [family.fixture("10.0.2.2")])]
    var rules = PolicyRules()
    rules.unknown = UnknownAddressGuard(nodeRanges: ranges, clusterRanges: ranges).block(
      family, policies: [try Self.policy(type == "Egress" ? #""Egress""# : #""Ingress""#)],
      pods: pods)
    var table = PolicyTable(family: family, podsMayShareLink: false)
    var texts = [table.change(to: rules)]
    if type == "lifted" {
      // The selected pod turns out to have another address.
      let known = [try Self.pod("x/a", [family.fixture("10.0.3.2")])]
      rules = PolicyRules(
        policies: [try Self.policy()], namespaces: [:], pods: known, node: "here", family: family)
      texts.append(table.change(to: rules))
    }
    let traffic = family.traffic(
      links: ["a": "10.0.1", "b": "10.0.2", "far": "192.0.2"],
      """
      \(IPFamily.probes)
      listen("a", "b", "far")
      probe("node", "10.0.1.2", 8080)
      probe("far", "10.0.2.2", 8080)
      probe("b", "192.0.2.2", 8080)
      probe("far", "10.0.1.2", 8080, isDropped=\(type == "Ingress" ? "True" : "False"))
      probe("a", "192.0.2.2", 8080, isDropped=\(type == "Egress" ? "True" : "False"))
      """)
    let ingress = type == "Ingress" ? "dropped" : "a<192.0.2.2"
    let egress = type == "Egress" ? "dropped" : "far<10.0.1.2"
    #expect(
      try ServiceProxyTests.lines(texts, then: traffic)
        == family.fixture("a<10.0.1.1 b<192.0.2.2 far<10.0.2.2 \(ingress) \(egress)"))
  }
}
