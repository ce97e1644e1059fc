import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// Sends packets through the rules, between network namespaces that end with the test.
@Suite struct ForwardingTests {
  /// Links a local pod, a remote pod and an external client to the node. For each client and
  /// destination it prints the `endpoint<source` pairs that 40 TCP and 40 UDP flows arrive with.
  static let traffic: String = """
    servers = {}
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        for name in ("pod", "remote"):
            server = opened(name, kind)
            server.bind(("", 8080))
            if kind == socket.SOCK_STREAM: server.listen()
            servers[server] = name
    for space, *target in [("pod", "10.96.0.9", 80), ("node", "10.96.0.9", 80),
            ("pod", "198.51.100.1", 80), ("client", "198.51.100.1", 80),
            ("client", "192.0.2.1", 30080)]:
        seen = set()
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM) * 40:
            client = opened(space, kind)
            client.connect(tuple(target))
            client.send(b"x")
            server = select.select(list(servers), [], [], 20)[0][0]
            peer = server.accept() if kind == socket.SOCK_STREAM else server.recvfrom(1)
            seen.add(servers[server] + "<" + peer[1][0])
        print(*sorted(seen))
    """

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: [("Cluster", true), ("Cluster", false), ("Local", true), ("Local", false)],
    IPFamily.allCases)
  func packetsReachTheRightEndpointsFromTheRightSource(mode: (String, Bool), family: IPFamily)
    throws
  {
    let (policy, sharesChains) = mode
    let protocols: [JSONValue] = ["TCP", "UDP"]
    var slice = try ServiceProxyTests.slice(
      #"{"addresses":["10.244.1.2"],"nodeName":"here"},{"addresses":["10.244.2.2"]}"#)
    slice["ports"] = .array(protocols.map { ["protocol": $0, "port": 8080] })
    var service = try ServiceProxyTests.service(
      #""externalIPs":["198.51.100.1"],"externalTrafficPolicy":"\#(policy)","#)
    service.set(
      .array(protocols.map { ["protocol": $0, "port": 80, "nodePort": 30_080] }), at: "spec",
      "ports")
    var ruleset = ServiceProxyTests.ruleset([], family: family)
    if !sharesChains { ruleset = ruleset.withoutSharedChains }
    let empty = ruleset.takeReplacement()
    ruleset.set(
      ServiceTable(
        services: [try family.fixture(json: service)], slices: [try family.fixture(json: slice)],
        nodeName: "here", family: family
      ).ports,
      of: ObjectKey(namespace: "demo", name: "web"))
    let traffic = family.traffic(
      links: ["pod": "10.244.1", "remote": "10.244.2", "client": "192.0.2"], Self.traffic)
    let printed = try ServiceProxyTests.print([empty, ruleset.takeUpdate()], then: traffic)
    let (masqueraded, fromPod) = (
      "pod<10.244.1.1 remote<10.244.2.1", "pod<10.244.1.1 remote<10.244.1.2"
    )
    let external =
      policy == "Local"
      ? [fromPod, "pod<192.0.2.2", "pod<192.0.2.2"] : [masqueraded, masqueraded, masqueraded]
    #expect(
      printed.split(separator: "\n").map(String.init)
        == ([fromPod, masqueraded] + external).map(family.fixture))
  }

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: IPFamily.allCases)
  func appliesAffinitySourceRangesAndRejections(family: IPFamily) throws {
    var service = try ServiceProxyTests.service(
      #""sessionAffinity":"ClientIP","loadBalancerSourceRanges":["192.0.2.0/24"],"#)
    service["status"] = ["loadBalancer": ["ingress": [["ip": "198.51.100.1"]]]]
    service.set(
      [
        ["name": "http", "port": 80, "nodePort": 30_080],
        ["name": "unserved", "port": 81, "nodePort": 30_081],
      ], at: "spec", "ports")
    let slice = try ServiceProxyTests.slice(
      #"{"addresses":["10.244.1.2"]},{"addresses":["10.244.2.2"]}"#)
    let table = ServiceTable(
      services: [try family.fixture(json: service)], slices: [try family.fixture(json: slice)],
      nodeName: "here", family: family)
    var ruleset = ServiceProxyTests.ruleset(table.ports, family: family)
    let traffic = family.traffic(
      links: ["one": "10.244.1", "two": "10.244.2", "client": "192.0.2"],
      """
      \(IPFamily.probes)
      listen("one", "two")
      for _ in range(20): probe("client", "198.51.100.1", 80)
      for target in ("10.96.0.9", 81), ("10.96.0.9", 82), ("192.0.2.1", 30081): probe("one", *target)
      probe("one", "198.51.100.1", 80, isDropped=True)
      \(family == .ipv6 ? #"probe("node", "::1", 30080)"# : "")
      """)
    let results = try ServiceProxyTests.print([ruleset.takeReplacement()], then: traffic).split(
      separator: "\n")
    #expect(Set(results.prefix(20)).count == 1 && results.first?.contains("<") == true)
    #expect(
      results.dropFirst(20).joined(separator: " ") == "refused refused refused dropped"
        + (family == .ipv6 ? " refused" : ""))
  }
}
