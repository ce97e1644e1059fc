import JSONDocument
import Testing

@testable import ServiceProxy

@Suite struct DNSFailoverTests {
  /// Returns the table of a node that is not ready, beside another node.
  static func table(isPeerReady: Bool, manager: String = "dns-controller.taffrail.dev")
    -> ServiceTable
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
    return ServiceTable(services: [service], slices: [slice], nodeName: "here")
  }

  /// Links a pod and a peer to the node, and prints which server gets the pod's query at the start,
  /// after a renewal, a release, a renewal and expiry, and what the pod sees of a closed port.
  static let traffic: String = """
    unshare -m sh -ec 'mount -t tmpfs tmpfs /run; ip link set lo up
    echo 1 > /proc/sys/net/ipv4/ip_forward
    for link in pod:10.244.1 peer:192.0.2; do
      name=${link%:*}; net=${link#*:}
      ip netns add $name; ip link add $name up type veth peer name eth0 netns $name
      ip addr add $net.1/24 dev $name; ip -n $name addr add $net.2/24 dev eth0
      ip -n $name link set eth0 up; ip -n $name route add default via $net.1
    done
    ip route add default via 192.0.2.2; python3 -' <<'END'
    import ctypes, itertools, os, select, socket, time
    spaces = {n: os.open("/run/netns/" + n, 0) for n in ("pod", "peer")}
    spaces["node"] = os.open("/proc/self/ns/net", 0)
    ports = itertools.count(2000)
    def bound(space, address, kind=socket.SOCK_DGRAM):
        assert ctypes.CDLL(None).setns(spaces[space], 0) == 0
        made = socket.socket(type=kind)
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
    END
    """

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: [
      (true, "peer local peer local peer silence silence"),
      (false, "local local local local local silence silence"),
    ])
  func queriesFollowTheLeaseDespiteEgressIsolation(isPeerReady: Bool, expected: String) throws {
    var ruleset = ServiceProxyTests.ruleset(Self.table(isPeerReady: isPeerReady).ports)
    var policies = PolicyTable()
    let denyAll = try #require(
      NetworkPolicy([
        "metadata": ["namespace": "demo", "name": "deny"],
        "spec": ["podSelector": [:], "policyTypes": ["Ingress", "Egress"]],
      ]) as NetworkPolicy?)
    let pod = try #require(
      PolicyPod([
        "metadata": ["namespace": "demo", "name": "client"], "spec": ["nodeName": "here"],
        "status": ["phase": "Running", "podIP": "10.244.1.2", "podIPs": [["ip": "10.244.1.2"]]],
      ]) as PolicyPod?)
    let isolation = PolicyRules(policies: [denyAll], namespaces: [:], pods: [pod], node: "here")
    #expect(isolation.isolated.count == 1)
    let printed = try ServiceProxyTests.print(
      [ruleset.takeReplacement(), policies.change(to: isolation)], then: Self.traffic)
    #expect(printed.split(separator: "\n").joined(separator: " ") == expected)
  }

  @Test func otherDNSServersAreOrdinaryEndpoints() {
    let table = Self.table(isPeerReady: true, manager: "endpointslice-controller.k8s.io")
    #expect(table.ports.map(\.dnsFailover) == [nil, nil])
  }

  @Test(arguments: [true, false])
  func localFlowsMoveOnlyAtAStopWithAReadyPeer(isPeerReady: Bool) throws {
    let bytes = UDPFlowTests.entry(asked: ([10, 96, 0, 10], 53), answers: ([192, 0, 2, 1], 53))
    let flows = [try #require(UDPFlow(attributes: bytes[...]))]
    let table = Self.table(isPeerReady: isPeerReady)
    #expect(table.stale(flows).isEmpty)
    #expect(table.localDNSFlows(flows) == (isPeerReady ? flows : []))
  }
}
