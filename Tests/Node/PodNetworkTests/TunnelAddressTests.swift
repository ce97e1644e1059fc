import Testing

@testable import PodNetwork

@Suite struct TunnelAddressTests {
  /// The four words of each range fold to those of the peer's or the node's.
  @Test(arguments: [
    ("192.0.2.1/24,2001:db8::1/64", "10.0.1.0/24,fd00:1:0:1::/64", "fd00:1::f700:201/128"),
    ("2001:db8::1/64", "fd00:1:0:1::/64", "fd00:1:0:ff::fd/128"),
    ("2001:db8::1/64", "fd00:1:0:1::/64", "fd00:1:0:ff::fe/128"),
  ])
  func aPeerCannotTakeTheTunnelAddressOfAnother(networks: String, pods: String, claimed: String)
    throws
  {
    func node(_ number: Int, _ pods: String) throws -> OverlayPlan.Node {
      try .test(networks.replacing("1/", with: "\(number)/"), pods, tunnel: true)
    }
    let peer = try node(2, pods.replacing("0.1.0", with: "0.2.0").replacing("0:1::", with: "0:2::"))
    let (own, thief) = (try node(1, pods), try node(3, claimed))
    #expect([own, peer].map(\.tunnelEthernetAddress).contains(thief.tunnelEthernetAddress))
    #expect(try OverlayPlan.test(own, [peer, thief]).peers == [peer])
  }
}
