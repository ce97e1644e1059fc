import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// Sends packets through one built-in part while an add-on replaces another.
@Suite(.enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"))
struct ReplacedPartsTests {
  @Test(arguments: IPFamily.allCases)
  func policiesExemptTheBuiltInDNSUnderAnotherProxy(family: IPFamily) throws {
    let dns = DNSExemption(
      clusterIP: family.fixture("10.96.0.10"),
      podRanges: IPRanges(parsing: family.fixture("10.244.0.0/16")))
    var table = PolicyTable(family: family, podsMayShareLink: false, dns: dns)
    let pod = try NetworkPolicyTests.pod("x/a", family.fixture("10.244.1.2"), node: "here")
    let rules = PolicyRules(
      policies: [try NetworkPolicyTests.policy(#""podSelector":{},"policyTypes":["Egress"]"#)],
      namespaces: [:], pods: [pod].compactMap(PolicyPod.init), node: "here", family: family)
    // The source port selects the endpoint: a DNS pod or another node.
    let proxy = """
      table \(family.nftName) proxy {
        chain prerouting {
          type nat hook prerouting priority dstnat;
          tcp sport 2000 dnat to \(family.fixture("10.244.2.2"))
          dnat to \(family.fixture("192.0.2.2"))
        }
      }

      """
    // Nothing listens, so an admitted connection is refused.
    let traffic = family.traffic(
      links: ["pod": "10.244.1", "coredns": "10.244.2", "peer": "192.0.2"],
      """
      \(IPFamily.probes)
      probe("pod", "10.96.0.10", 53)
      probe("pod", "10.96.0.10", 53, source=("", 2000), isDropped=True)
      probe("pod", "10.96.0.10", 54, isDropped=True)
      probe("pod", "10.96.0.11", 53, isDropped=True)
      """)
    #expect(
      try ServiceProxyTests.lines([proxy, table.change(to: rules)], then: traffic)
        == "refused dropped dropped dropped")
  }

  @Test(arguments: [true, false])
  func podsOfAnotherIPAMAreNotExternalClients(sharesChains: Bool) throws {
    let service: JSONValue = [
      "metadata": ["namespace": "x", "name": "web"],
      "spec": [
        "type": "NodePort", "clusterIP": "10.96.0.20", "externalTrafficPolicy": "Local",
        "ports": [["port": 80, "nodePort": 30_080, "protocol": "TCP"]],
      ],
    ]
    let slice: JSONValue = [
      "metadata": ["namespace": "x", "labels": ["kubernetes.io/service-name": "web"]],
      "addressType": "IPv4", "ports": [["port": 8_080, "protocol": "TCP"]],
      "endpoints": [["addresses": ["10.244.2.2"], "nodeName": "there"]],
    ]
    let range = try #require(IPRange("10.244.0.0/16"))
    var ruleset = Ruleset(.init(podRange: range, sharesChains: sharesChains))
    ruleset.set(
      ServiceTable(services: [service], slices: [slice], nodeName: "here", family: .ipv4).ports,
      of: ObjectKey(namespace: "x", name: "web"))
    let traffic = IPFamily.ipv4.traffic(
      links: ["pod": "10.244.1", "web": "10.244.2", "outside": "192.0.2"],
      """
      \(IPFamily.probes)
      listen("web")
      probe("pod", "192.0.2.1", 30080)
      probe("outside", "192.0.2.1", 30080, isDropped=True)
      """)
    #expect(
      try ServiceProxyTests.lines([ruleset.takeReplacement()], then: traffic)
        == "web<10.244.1.2 dropped")
  }
}
