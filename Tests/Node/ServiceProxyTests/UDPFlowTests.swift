import JSONDocument
import KubernetesCore
import Testing

@testable import ServiceProxy

struct UDPFlowTests {
  /// An entry as the kernel writes it: who asked whom, and who answers whom.
  static func entry(
    _ transport: UInt8 = 17, asked: ([UInt8], UInt16), answers: ([UInt8], UInt16)
  ) -> [UInt8] {
    func tuple(_ type: UInt16, _ source: ([UInt8], UInt16), _ destination: ([UInt8], UInt16))
      -> [UInt8]
    {
      func port(_ number: UInt16) -> [UInt8] { [UInt8(number >> 8), UInt8(number & 0xFF)] }
      let first: UInt16 = source.0.count == 4 ? 1 : 3
      let addresses =
        Netlink.attribute(first, source.0) + Netlink.attribute(first + 1, destination.0)
      let ports =
        Netlink.attribute(1, [transport]) + Netlink.attribute(2, port(source.1))
        + Netlink.attribute(3, port(destination.1))
      return Netlink.attribute(
        type | 0x8000, Netlink.attribute(0x8001, addresses) + Netlink.attribute(0x8002, ports))
    }
    let client: ([UInt8], UInt16) = (asked.0.dropLast() + [99], 5000)
    return tuple(1, client, asked) + tuple(2, answers, client)
  }

  @Test func readsFlows() throws {
    let bytes = Self.entry(asked: ([10, 96, 0, 9], 53), answers: ([10, 244, 1, 2], 5353))
    let flow = try #require(UDPFlow(attributes: bytes[...]))
    #expect(flow.destination == .init(address: "10.96.0.9", port: 53))
    #expect(flow.endpoint == .init(address: "10.244.1.2", port: 5353))
    let tcp = Self.entry(6, asked: ([10, 96, 0, 9], 53), answers: ([10, 244, 1, 2], 5353))
    #expect(UDPFlow(attributes: tcp[...]) == nil)
    // Whatever comes instead is passed over.
    for end in bytes.indices { #expect(UDPFlow(attributes: bytes[..<end]) == nil || end > 60) }
  }

  @Test func readsIPv6Flows() throws {
    let prefix: [UInt8] = [0xFD] + Array(repeating: 0, count: 14)
    let bytes = Self.entry(asked: (prefix + [9], 53), answers: (prefix + [2], 5353))
    let flow = try #require(UDPFlow(attributes: bytes[...]))
    #expect(flow.destination == .init(address: "fd00::9", port: 53))
    #expect(flow.endpoint == .init(address: "fd00::2", port: 5353))
  }

  @Test(arguments: [
    (#""conditions":{"ready":false,"serving":true,"terminating":true}"#, false),
    (#""conditions":{"ready":false,"serving":false,"terminating":true}"#, true),
    (#""conditions":{"ready":false,"serving":false}"#, true),
    (#""hints":{"forNodes":[{"name":"there"}]}"#, false),
  ])
  func keepsFlowsToServingEndpoints(fields: String, isStale: Bool) throws {
    var service = try ServiceProxyTests.service()
    service.set([["port": 80, "protocol": "UDP"]], at: "spec", "ports")
    var slice = try ServiceProxyTests.slice(
      """
      {"addresses":["10.244.1.2"],"hints":{"forNodes":[{"name":"here"}]}},
      {"addresses":["10.244.2.2"],\(fields)}
      """)
    slice["ports"] = [["port": 8080, "protocol": "UDP"]]
    let table = ServiceTable(services: [service], slices: [slice], nodeName: "here", family: .ipv4)
    let bytes = Self.entry(asked: ([10, 96, 0, 9], 80), answers: ([10, 244, 2, 2], 8080))
    let flows = [try #require(UDPFlow(attributes: bytes[...]))]
    #expect(table.ports.first?.endpoints.map(\.address) == ["10.244.1.2"])
    #expect(table.stale(flows) == (isStale ? flows : []))
  }

  @Test func findsFlowsThatLeadNowhere() throws {
    let service = try JSONValue(
      parsing: """
        {"metadata":{"name":"dns","namespace":"demo"},"spec":{"clusterIP":"10.96.0.9",
         "ports":[{"port":53,"protocol":"UDP","nodePort":30053}]}}
        """)
    let slice = try JSONValue(
      parsing: """
        {"addressType":"IPv4","metadata":{"namespace":"demo",
         "labels":{"kubernetes.io/service-name":"dns"}},"ports":[{"port":5353,"protocol":"UDP"}],
         "endpoints":[{"addresses":["10.244.1.2"]}]}
        """)
    let table = ServiceTable(
      services: [service], slices: [slice], nodeName: "worker-1", family: .ipv4)
    func isStale(_ asked: ([UInt8], UInt16), _ answers: ([UInt8], UInt16)) throws -> Bool {
      let bytes = Self.entry(asked: asked, answers: answers)
      return !table.stale([try #require(UDPFlow(attributes: bytes[...]))]).isEmpty
    }
    let (cluster, node): (([UInt8], UInt16), ([UInt8], UInt16)) =
      (([10, 96, 0, 9], 53), ([172, 29, 0, 11], 30053))
    #expect(try !isStale(cluster, ([10, 244, 1, 2], 5353)))
    #expect(try isStale(cluster, ([10, 244, 1, 3], 5353)), "another pod that is gone")
    #expect(try isStale(cluster, cluster), "from before there were endpoints")
    #expect(try !isStale(node, ([10, 244, 1, 2], 5353)))
    #expect(try isStale(node, ([10, 244, 1, 3], 5353)))
    #expect(try !isStale(([10, 244, 1, 3], 53), ([10, 244, 1, 3], 53)), "no service's")
  }
}
