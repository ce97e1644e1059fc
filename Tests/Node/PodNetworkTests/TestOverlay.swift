import Foundation
import KubernetesCore
import Testing

@testable import PodNetwork

extension OverlayPlan.Node {
  static func test(_ networks: String, _ pods: String, tunnel: Bool = false, key: Int? = nil) throws
    -> OverlayPlan.Node
  {
    let networks = networks.split(separator: ",").compactMap { IPRange(String($0)) }
    return .init(
      networks: try #require(IPRanges(networks)), podRanges: try #require(IPRanges(parsing: pods)),
      requiresTunnel: tunnel, wireGuardKey: key.flatMap(WireGuardKey.test))
  }
}

extension WireGuardKey {
  static func test(_ number: Int) -> WireGuardKey? {
    let bytes = [UInt8(number / 256), UInt8(number % 256)] + [UInt8](repeating: 9, count: 30)
    return WireGuardKey(Data(bytes).base64EncodedString())
  }
}

extension OverlayPlan {
  /// A plan with the pod ranges 10.0.0.0/12 and fd00:1::/48, as far as `node` has their families.
  static func test(_ node: Node, _ peers: [Node], device: String? = nil, mtu: Int = 1_500) throws
    -> OverlayPlan
  {
    func ranges(_ ipv4: String, _ ipv6: String) throws -> IPRanges {
      let text = node.networks.families.map { $0 == .ipv4 ? ipv4 : ipv6 }.joined(separator: ",")
      return try #require(IPRanges(parsing: text))
    }
    return OverlayPlan(
      node: node, peers: peers, clusterRanges: try ranges("10.0.0.0/12", "fd00:1::/48"),
      serviceRanges: try ranges("10.96.0.0/16", "fd00:2::/112"), uplinkMTU: mtu,
      wireGuardDevice: device)
  }
}

extension OverlayHost {
  func prepare(for plan: OverlayPlan) async throws {
    try await prepare(
      addresses: try #require(IPAddresses(plan.stacks.map(\.address))),
      clusterRanges: try #require(IPRanges(plan.stacks.map(\.clusterRange))),
      serviceRanges: try #require(IPRanges(plan.stacks.map(\.serviceRange))),
      isEncrypted: plan.wireGuardDevice != nil)
  }
}

extension TestHost {
  /// Setup that adds 2001:db8:a::/64 to `uplink` and 2001:db8:b::/64 to `inside`.
  static let ipv6: String = """
    attach6() {
      ip address add $3::1/64 dev $1 nodad
      ip -n $2 address add $3::2/64 dev eth0 nodad
      ip -n $2 route add default via $3::1
    }
    attach6 uplink lan 2001:db8:a
    attach6 inside other 2001:db8:b
    ip route add default via 2001:db8:a::2

    """

  /// Everything that `OverlayHost.remove` must restore, in both families.
  func overlaySettings() async throws -> String {
    try await settings()
      + shell(
        """
        grep -rs . /proc/sys/net/ipv6/conf | sort; ls /run | grep -v xtables
        for family in -4 -6; do ip $family route show table all; ip $family rule; done |
          grep -v fe80::
        if grep -q filter /proc/net/ip6_tables_names; then ip6tables-legacy -S; fi
        """)
  }
}
