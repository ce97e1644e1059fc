import Foundation
import JSONDocument
import KubernetesCore
import Testing

@testable import PodNetwork

private func network(_ text: String) throws -> IPRange { try #require(IPRange(ipv4: text)) }

private func plan() throws -> NodeNetworkPlan {
  NodeNetworkPlan(
    cluster: "a1b2c3", hostAddress: "172.29.0.1", nodeNetwork: try network("172.29.0.0/24"),
    podRange: try network("10.244.0.0/16"), serviceRange: try network("10.96.0.0/16"),
    nodes: [
      .init(name: "worker-1", address: "172.29.0.11", podRange: try network("10.244.1.0/24")),
      .init(name: "worker-2", address: "172.29.0.12", podRange: try network("10.244.2.0/24")),
    ])
}

@Suite struct NodeNetworkPlanTests {
  @Test func commandsUp() throws {
    let plan = try plan()
    let text = plan.up.map(\.description)
    #expect(
      text == [
        "ip link add tfa1b2c3 type bridge",
        "ip address replace 172.29.0.1/24 dev tfa1b2c3",
        "ip link set tfa1b2c3 up",
        "ip route replace blackhole 10.244.0.0/16 metric 4000000",
        "ip route replace blackhole 10.96.0.0/16 metric 4000000",
        "ip netns add taffrail-a1b2c3-worker-1",
        "ip link add tfa1b2c3w1 type veth peer name eth0 netns taffrail-a1b2c3-worker-1",
        "ip link set tfa1b2c3w1 master tfa1b2c3 up",
        "ip -n taffrail-a1b2c3-worker-1 link set lo up",
        "ip -n taffrail-a1b2c3-worker-1 address replace 172.29.0.11/24 dev eth0",
        "ip -n taffrail-a1b2c3-worker-1 link set eth0 up",
        "ip -n taffrail-a1b2c3-worker-1 route replace default via 172.29.0.1",
        "nsenter --net=/var/run/netns/taffrail-a1b2c3-worker-1 sysctl -q -w"
          + " net.ipv4.conf.all.rp_filter=0"
          + " net.ipv4.conf.default.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0",
        "ip netns exec taffrail-a1b2c3-worker-1 nft -f -",
        "ip netns add taffrail-a1b2c3-worker-2",
        "ip link add tfa1b2c3w2 type veth peer name eth0 netns taffrail-a1b2c3-worker-2",
        "ip link set tfa1b2c3w2 master tfa1b2c3 up",
        "ip -n taffrail-a1b2c3-worker-2 link set lo up",
        "ip -n taffrail-a1b2c3-worker-2 address replace 172.29.0.12/24 dev eth0",
        "ip -n taffrail-a1b2c3-worker-2 link set eth0 up",
        "ip -n taffrail-a1b2c3-worker-2 route replace default via 172.29.0.1",
        "nsenter --net=/var/run/netns/taffrail-a1b2c3-worker-2 sysctl -q -w"
          + " net.ipv4.conf.all.rp_filter=0"
          + " net.ipv4.conf.default.rp_filter=0 net.ipv4.conf.eth0.rp_filter=0",
        "ip netns exec taffrail-a1b2c3-worker-2 nft -f -",
        "ip route replace 10.244.1.0/24 via 172.29.0.11 dev tfa1b2c3 metric 100",
        "ip route replace 10.244.2.0/24 via 172.29.0.12 dev tfa1b2c3 metric 100",
        "ip route replace 10.96.0.0/16 via 172.29.0.11 dev tfa1b2c3 metric 100",
      ])
  }

  @Test func commandsDown() throws {
    #expect(
      try plan().down.filter { $0.arguments[0] != "sh" }.map(\.description) == [
        "ip link delete tfa1b2c3w1",
        "ip netns delete taffrail-a1b2c3-worker-1",
        "ip link delete tfa1b2c3w2",
        "ip netns delete taffrail-a1b2c3-worker-2",
        "ip link delete tfa1b2c3",
        "nft delete table ip taffrail-a1b2c3",
        "ip route delete blackhole 10.244.0.0/16 metric 4000000",
        "ip route delete blackhole 10.96.0.0/16 metric 4000000",
      ])
  }

  @Test func interfaceNamesFitTheKernel() throws {
    var plan = try plan()
    plan.cluster = ClusterIdentifier.make(home: "/home/somebody/.taffrail")
    plan.nodes = (0..<999).map {
      .init(name: "n\($0)", address: "172.29.0.2", podRange: plan.podRange)
    }
    for command in plan.up where command.arguments.starts(with: ["ip", "link", "add"]) {
      #expect(command.arguments[3].utf8.count <= 15)
    }
  }

  @Test func namesOfOthersInTheWay() throws {
    let routes = try JSONValue(
      parsing:
        Array(
          """
          [{"dst":"default","gateway":"192.168.0.1","dev":"eth0"},
           {"dst":"10.96.4.0/24","dev":"wg0"},
           {"dst":"172.29.0.0/24","dev":"tfa1b2c3"},
           {"type":"blackhole","dst":"10.244.0.0/16","metric":4000000}]
          """.utf8))
    #expect(
      try plan().conflicts(routes: routes) == [
        "the service range 10.96.0.0/16 overlaps the route to 10.96.4.0/24 (wg0): "
          + "choose another service range"
      ])
  }

  @Test func noticesItsOwnRangesOverlapping() throws {
    var plan = try plan()
    plan.serviceRange = try network("10.244.128.0/20")
    #expect(plan.conflicts(routes: .array([])).count == 1)
  }

  @Test func clustersOfTwoFoldersDiffer() {
    let first = ClusterIdentifier.make(home: "/a/.taffrail")
    #expect(first == ClusterIdentifier.make(home: "/a/.taffrail"))
    #expect(first != ClusterIdentifier.make(home: "/b/.taffrail"))
    #expect(first.count == 6)
  }
}

@Suite struct CommandRunnerTests {
  @Test func collectsOutputAndStatus() async {
    let result = await CommandRunner.run(
      Command(["sh", "-c", "cat; echo wrong >&2; exit 3"], input: "in"))
    #expect(result.status == 3)
    #expect(result.output == "in")
    #expect(result.errors == "wrong\n")
  }

  @Test func carriesMoreThanAPipeHolds() async {
    let result = await CommandRunner.run(
      Command(["cat"], input: String(repeating: "x", count: 1 << 20)))
    #expect(result.output.utf8.count == 1 << 20)
  }

  @Test func toleratesOnlyWhatItNames() async throws {
    let made = Command(["sh", "-c", "echo 'RTNETLINK answers: File exists' >&2; exit 2"])
    await #expect(throws: CommandError.self) { try await CommandRunner.check(made) }
    var tolerant = made
    tolerant.tolerated = ["File exists"]
    try await CommandRunner.check(tolerant)
  }
}
