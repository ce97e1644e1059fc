import JSONDocument
import KubernetesCore
import PeerViews
import PodNetwork
import Testing

@testable import Kubelet

@Suite struct UpstreamNodeTests {
  struct Case: Sendable {
    var version: String = "v1.34.3"
    var addresses: [String] = ["192.0.2.21"]
    var podRange: String = "10.244.1.0/24"
    var usesFixedRanges: Bool = false
    var gateway: String?
  }

  static let cases: [Case] = [
    Case(gateway: "192.0.2.21/32"),
    Case(addresses: ["2001:db8::1", "192.0.2.22", "192.0.2.23"], gateway: "192.0.2.22/32"),
    Case(version: "v1.36.2+taffrail"), Case(version: ""), Case(addresses: []),
    Case(addresses: ["127.0.0.1"]), Case(addresses: ["192.0.2.21\nroute flush all"]),
    Case(podRange: ""), Case(usesFixedRanges: true),
  ]

  private func node(_ example: Case) -> CoreV1.Node {
    var node = CoreV1.Node()
    node.spec.podCIDR = example.podRange
    node.status.nodeInfo.kubeletVersion = example.version
    node.status.addresses =
      [CoreV1.NodeAddress(["type": "ExternalIP", "address": "203.0.113.1"])]
      + example.addresses.map {
        CoreV1.NodeAddress(["type": "InternalIP", "address": .string($0)])
      }
    return node
  }

  @Test(arguments: cases) func cachedNodeIsAPeerWithoutAnAnnotation(_ example: Case) throws {
    let peer = NodeNetworkAgent.overlayNode(
      try #require(PeerView.nodes.reduce(node(example).json)),
      usesFixedRanges: example.usesFixedRanges)
    #expect(peer?.networks.description == example.gateway)
    #expect(peer?.hasTunnel != true)
    #expect(peer?.podRanges.description == example.gateway.map { _ in example.podRange })
  }

  @Test func aDualStackPeerHasBothFamiliesAndItsKey() {
    var node = node(Case())
    node.spec.podCIDRs = ["fd00:1::/64", "10.1.1.0/24"]
    node.status.addresses = ["192.0.2.30", "fe80::30", "2001:db8::30"].map {
      CoreV1.NodeAddress(["type": "InternalIP", "address": .string($0)])
    }
    let upstream = NodeNetworkAgent.overlayNode(node.json, usesFixedRanges: false)
    #expect(upstream?.networks.description == "2001:db8::30/128,192.0.2.30/32")

    let key = String(repeating: "B", count: 42) + "A="
    node.metadata.annotations[NodeAnnotation.hostNetwork] = "2001:db8::30/64"
    node.metadata.annotations[NodeAnnotation.secondaryHostNetwork] = "192.0.2.30/24"
    node.metadata.annotations[NodeAnnotation.wireGuardKey] = key
    let peer = NodeNetworkAgent.overlayNode(node.json, usesFixedRanges: false)
    #expect(peer?.networks.description == "2001:db8::30/64,192.0.2.30/24")
    #expect(peer?.podRanges.description == "fd00:1::/64,10.1.1.0/24")
    #expect(peer?.wireGuardKey?.description == key)
  }

  @Test func hostNetworkAnnotationTakesPrecedence() throws {
    var node = node(Case())
    node.metadata.annotations[NodeAnnotation.hostNetwork] = "192.0.2.30/24"
    let peer = NodeNetworkAgent.overlayNode(
      try #require(PeerView.nodes.reduce(node.json)), usesFixedRanges: false)
    #expect(peer?.networks.description == "192.0.2.30/24")
  }
}
