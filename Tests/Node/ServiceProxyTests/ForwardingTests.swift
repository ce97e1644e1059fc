import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

/// Sends packets through the rules, between network namespaces that end with the test.
@Suite struct ForwardingTests {
  /// Links a local pod, a remote pod and an external client to the node. For each client and
  /// destination it prints the `endpoint<source` pairs that 40 TCP and 40 UDP flows arrive with.
  static let traffic: String = """
    unshare -m sh -ec 'mount -t tmpfs tmpfs /run; ip link set lo up
    echo 1 > /proc/sys/net/ipv4/ip_forward
    for link in pod:10.244.1 remote:10.244.2 client:192.0.2; do
      name=${link%:*}; net=${link#*:}
      ip netns add $name; ip link add $name up type veth peer name eth0 netns $name
      ip addr add $net.1/24 dev $name; ip -n $name addr add $net.2/24 dev eth0
      ip -n $name link set eth0 up; ip -n $name route add default via $net.1
    done
    ip route add default via 192.0.2.2; python3 -' <<'END'
    import ctypes, os, select, socket
    spaces = {n: os.open("/run/netns/" + n, 0) for n in ("pod", "remote", "client")}
    spaces["node"] = os.open("/proc/self/ns/net", 0)
    def connection(space, kind):
        assert ctypes.CDLL(None).setns(spaces[space], 0) == 0
        made = socket.socket(type=kind)
        made.settimeout(20)
        return made
    servers = {}
    for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM):
        for name in ("pod", "remote"):
            server = connection(name, kind)
            server.bind(("", 8080))
            if kind == socket.SOCK_STREAM: server.listen()
            servers[server] = name
    for space, *target in [("pod", "10.96.0.9", 80), ("node", "10.96.0.9", 80),
            ("pod", "198.51.100.1", 80), ("client", "198.51.100.1", 80),
            ("client", "192.0.2.1", 30080)]:
        seen = set()
        for kind in (socket.SOCK_STREAM, socket.SOCK_DGRAM) * 40:
            client = connection(space, kind)
            client.connect(tuple(target))
            client.send(b"x")
            server = select.select(list(servers), [], [], 20)[0][0]
            peer = server.accept() if kind == socket.SOCK_STREAM else server.recvfrom(1)
            seen.add(servers[server] + "<" + peer[1][0])
        print(*sorted(seen))
    END
    """

  @Test(
    .enabled(if: ServiceProxyTests.canRunRules, "needs root, nft and unshare"),
    arguments: ["Cluster", "Local"], [true, false])
  func packetsReachTheRightEndpointsFromTheRightSource(policy: String, sharesChains: Bool) throws {
    let protocols: [JSONValue] = ["TCP", "UDP"]
    var slice = try ServiceProxyTests.slice(
      #"{"addresses":["10.244.1.2"],"nodeName":"here"},{"addresses":["10.244.2.2"]}"#)
    slice["ports"] = .array(protocols.map { ["protocol": $0, "port": 8080] })
    var service = try ServiceProxyTests.service(
      #""externalIPs":["198.51.100.1"],"externalTrafficPolicy":"\#(policy)","#)
    service.set(
      .array(protocols.map { ["protocol": $0, "port": 80, "nodePort": 30_080] }), at: "spec",
      "ports")
    var ruleset = ServiceProxyTests.ruleset([])
    if !sharesChains { ruleset = ruleset.withoutSharedChains }
    let empty = ruleset.takeReplacement()
    ruleset.set(
      ServiceTable(services: [service], slices: [slice], nodeName: "here").ports,
      of: ObjectKey(namespace: "demo", name: "web"))
    let printed = try ServiceProxyTests.print([empty, ruleset.takeUpdate()], then: Self.traffic)
    let (masqueraded, fromPod) = (
      "pod<10.244.1.1 remote<10.244.2.1", "pod<10.244.1.1 remote<10.244.1.2"
    )
    let external =
      policy == "Local"
      ? [fromPod, "pod<192.0.2.2", "pod<192.0.2.2"] : [masqueraded, masqueraded, masqueraded]
    #expect(printed.split(separator: "\n").map(String.init) == [fromPod, masqueraded] + external)
  }
}
