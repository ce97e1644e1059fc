import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

@Suite struct DNSFailoverTests {
  /// Returns the table of a node that is not ready, beside another node.
  static func table(
    isPeerReady: Bool, manager: String = "dns-controller.taffrail.dev", family: IPFamily = .ipv4
  )
    throws -> ServiceTable
  {
    let ports: JSONValue = [
      ["name": "dns", "port": 53, "protocol": "UDP"],
      ["name": "dns-tcp", "port": 53, "protocol": "TCP"],
    ]
    let service: JSONValue = [
      "metadata": ["namespace": "kube-system", "name": "kube-dns"],
      "spec": ["clusterIP": "10.96.0.10", "ports": ports],
    ]
    let endpoints: [JSONValue] = [("here", 1, false), ("there", 2, isPeerReady)].map {
      [
        "addresses": [.string("192.0.2.\($1)")], "nodeName": .string($0),
        "conditions": ["ready": .bool($2), "serving": .bool($2)],
      ]
    }
    let labels: JSONValue = [
      "kubernetes.io/service-name": "kube-dns",
      "endpointslice.kubernetes.io/managed-by": .string(manager),
    ]
    let slice: JSONValue = [
      "metadata": ["namespace": "kube-system", "labels": labels], "addressType": "IPv4",
      "ports": ports, "endpoints": .array(endpoints),
    ]
    return ServiceTable(
      services: [try family.fixture(json: service)], slices: [try family.fixture(json: slice)],
      nodeName: "here", family: family)
  }

  /// Links a pod and a peer to the node, and prints which server gets the pod's query at the start,
  /// after a renewal, a release, a renewal and expiry, and what the pod sees of a closed port.
  static let traffic: String = """
    ports = itertools.count(2000)
    def bound(space, address, kind=UDP):
        made = opened(space, kind)
        made.bind(address)
        return made
    local, peer = bound("node", ("192.0.2.1", 53)), bound("peer", ("192.0.2.2", 53))
    def query():
        bound("pod", ("", next(ports))).sendto(b"query", ("10.96.0.10", 53))
        server = select.select([local, peer], [], [], 20)[0][0]
        server.recv(9)
        return "local" if server is local else "peer"
    def lease(size):
        local.sendto(bytes(size), local.getsockname())
        local.recv(9)
    print(query())
    for size, pause in (1, 0), (2, 0.05), (1, 0), (1, 1.1):
        lease(size)
        time.sleep(pause)
        print(query())
    for kind in socket.SOCK_STREAM, socket.SOCK_DGRAM:
        lease(1)
        if kind == socket.SOCK_DGRAM: local.close()
        client = bound("pod", ("", next(ports)), kind)
        client.settimeout(0.2)
        try:
            client.connect(("10.96.0.10", 53))
            client.send(b"query")
            client.recv(9)
        except socket.timeout: print("silence")
    """

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: [
      (true, IPFamily.ipv4, "peer local peer local peer silence silence"),
      (true, .ipv6, "peer local peer local peer silence silence"),
      (false, .ipv4, "local local local local local silence silence"),
    ])
  func queriesFollowTheLeaseDespiteEgressIsolation(
    isPeerReady: Bool, family: IPFamily, expected: String
  ) throws {
    var ruleset = ServiceProxyTests.ruleset(
      try Self.table(isPeerReady: isPeerReady, family: family).ports, family: family)
    var policies = PolicyTable(family: family, podsMayShareLink: false)
    let denyAll = try #require(
      NetworkPolicy([
        "metadata": ["namespace": "demo", "name": "deny"],
        "spec": ["podSelector": [:], "policyTypes": ["Ingress", "Egress"]],
      ]) as NetworkPolicy?)
    let pod = try #require(
      PolicyPod([
        "metadata": ["namespace": "demo", "name": "client"], "spec": ["nodeName": "here"],
        "status": ["phase": "Running", "podIP": .string(family.fixture("10.244.1.2"))],
      ]) as PolicyPod?)
    let isolation = PolicyRules(
      policies: [denyAll], namespaces: [:], pods: [pod], node: "here", family: family)
    #expect(isolation.isolated.count == 1)
    let printed = try ServiceProxyTests.print(
      [ruleset.takeReplacement(), policies.change(to: isolation)],
      then: family.traffic(links: ["pod": "10.244.1", "peer": "192.0.2"], Self.traffic))
    #expect(printed.split(separator: "\n").joined(separator: " ") == expected)
  }

  @Test func otherDNSServersAreOrdinaryEndpoints() throws {
    let table = try Self.table(isPeerReady: true, manager: "endpointslice-controller.k8s.io")
    #expect(table.ports.map(\.dnsFailover) == [nil, nil])
  }

  @Test(arguments: [true, false])
  func localFlowsMoveOnlyAtAStopWithAReadyPeer(isPeerReady: Bool) throws {
    let bytes = UDPFlowTests.entry(asked: ([10, 96, 0, 10], 53), answers: ([192, 0, 2, 1], 53))
    let flows = [try #require(UDPFlow(attributes: bytes[...]))]
    let table = try Self.table(isPeerReady: isPeerReady)
    #expect(table.stale(flows).isEmpty)
    #expect(table.localDNSFlows(flows) == (isPeerReady ? flows : []))
  }
}
