import ChildProcesses
import Foundation
import KubernetesCore
import TestSupport
import Testing

@testable import PodNetwork

/// Network and mount namespaces that act as a host with two interfaces.
///
/// `uplink` leads to the namespace `lan`, which is both the default gateway and a neighbour that
/// routes everything through the host. `inside` leads to the namespace `other`, a second network.
struct TestHost {
  static let isSupported: Bool = {
    guard Privileges.canRoute else { return false }
    let script = "nft list ruleset && iptables-nft -S && iptables-legacy -S && busybox true"
    return (try? ChildProcess.run(["unshare", "-n", "-m", "sh", "-c", script]))?.exit.status == 0
  }()
  static let lan = "192.0.2.2"
  static let other = "198.51.100.2"

  let launcher: [String]
  private let lockPath = NSTemporaryDirectory() + "host-\(UUID().uuidString).lock"

  static func with(_ setup: String = "", _ body: (TestHost) async throws -> Void) async throws {
    let holder = try ChildProcess.start(["unshare", "-n", "-m", "sleep", "600"])
    defer { holder.killAndWait() }
    // Commands must not run before the holder has left this process's namespaces.
    try await eventually { KernelFile.read("/proc/\(holder.pid)/comm") == Array("sleep\n".utf8) }
    let host = TestHost(launcher: ["nsenter", "-t", String(holder.pid), "-n", "-m", "--"])
    try await host.shell(
      """
      mount -t tmpfs tmpfs /run
      echo 0 >/proc/sys/net/ipv4/ip_forward
      attach() {
        ip netns add $2
        ip link add $1 type veth peer name eth0 netns $2
        ip address add $3.1/24 dev $1
        ip link set $1 up
        ip -n $2 address add $3.2/24 dev eth0
        ip -n $2 link set eth0 up
        ip -n $2 route add default via $3.1
      }
      ip link set lo up
      attach uplink lan 192.0.2
      attach inside other 198.51.100
      ip route add default via \(lan)
      \(setup)
      """)
    try await body(host)
  }

  @discardableResult
  func shell(_ script: String) async throws -> String {
    try await CommandRunner.check(Command(launcher + ["sh", "-ec", script]))
  }

  /// A cluster of two nodes, which is not started yet.
  func cluster(_ number: Int, id: String? = nil) throws -> TestClusterNetwork {
    func range(_ text: String) throws -> IPRange { try #require(IPRange(ipv4: text)) }
    var plan = NodeNetworkPlan(
      cluster: id ?? "00000\(number)", hostAddress: "172.29.\(number).1",
      nodeNetwork: try range("172.29.\(number).0/24"), podRange: try range("10.\(number).0.0/16"),
      serviceRange: try range("10.10\(number).0.0/16"),
      nodes: try [1, 2].map {
        .init(
          name: "n\($0)", address: "172.29.\(number).1\($0)",
          podRange: try range("10.\(number).\($0).0/24"))
      })
    plan.endpointPort = 6443
    return TestClusterNetwork(
      host: self, plan: plan,
      network: HostNetwork(plans: [plan], launcher: launcher, lockPath: lockPath),
      pods: ["10.\(number).1.5", "10.\(number).2.5"])
  }

  /// Everything that `down` must restore.
  func settings() async throws -> String {
    try await shell(
      """
      grep -r . /proc/sys/net/ipv4/conf /proc/sys/net/ipv4/ip_forward | sort
      ip -4 route; ip netns list | cut -d' ' -f1 | sort; nft -s list ruleset
      if grep -q filter /proc/net/ip_tables_names; then iptables-legacy -S; fi
      """)
  }

  /// Whether a ping from a namespace gets a reply. `source` selects the sender's address.
  func pings(_ address: String, from namespace: String, source: String? = nil) async -> Bool {
    let ping = "busybox ping -c1 -W1 \(source.map { "-I \($0) " } ?? "")\(address)"
    let output = (try? await shell("ip netns exec \(namespace) \(ping) 2>&1 || true")) ?? ""
    #expect(output.contains("packet loss") || output.contains("unreachable"), "no probe: \(output)")
    return output.contains(" 0% packet loss")
  }

  /// Whether a ping from `lan` arrives in a namespace, even if no reply gets back.
  func lanReaches(_ address: String, in namespace: String) async throws -> Bool {
    let count = "ip netns exec \(namespace) grep Icmp: /proc/net/snmp | cut -d' ' -f2"
    let before = try await shell(count)
    _ = try? await shell("ip netns exec lan timeout 0.3 busybox ping -c1 \(address)")
    return try await shell(count) != before
  }
}

/// A cluster's network on a `TestHost`. Each node holds one pod address.
struct TestClusterNetwork {
  let host: TestHost
  let plan: NodeNetworkPlan
  let network: HostNetwork
  let pods: [String]

  func node(_ number: Int) -> String {
    NodeNetworkPlan.namespace(cluster: plan.cluster, node: "n\(number)")
  }

  func up() async throws {
    try await network.up()
    for (index, pod) in pods.enumerated() {
      try await host.shell("ip -n \(node(index + 1)) address replace \(pod)/32 dev lo")
    }
  }

  /// Expects that pods reach each other and the outside, and that the LAN reaches no pod.
  func expectWorking(sourceLocation: SourceLocation = #_sourceLocation) async throws {
    for target in [TestHost.lan, pods[1]] {
      let isReached = await host.pings(target, from: node(1), source: pods[0])
      #expect(isReached, "a pod cannot reach \(target)", sourceLocation: sourceLocation)
    }
    let isExposed = try await host.lanReaches(pods[0], in: node(1))
    #expect(!isExposed, "the LAN reaches a pod", sourceLocation: sourceLocation)
  }

  func down(sourceLocation: SourceLocation = #_sourceLocation) async {
    let failures = await network.down()
    #expect(failures == [], sourceLocation: sourceLocation)
  }
}
