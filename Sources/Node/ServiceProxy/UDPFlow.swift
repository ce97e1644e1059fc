import KubernetesCore

/// A UDP flow that the kernel keeps to one endpoint, whatever the rules say by now. Pure.
struct UDPFlow: Sendable, Hashable {
  struct Place: Sendable, Hashable {
    var address: String
    var port: Int
  }

  /// Whom the client speaks to.
  var destination: Place
  /// Who answers in truth.
  var endpoint: Place
  /// What the kernel knows the flow by.
  var tuple: [UInt8]

  /// Attributes of linux/netfilter/nfnetlink_conntrack.h.
  private enum Attribute {
    static let original = 1
    static let reply = 2
    static let addresses = 1
    static let source = 1
    static let destination = 2
    /// From the IPv4 source or destination to the IPv6 one.
    static let ipv6Offset = 2
    static let transport = 2
    static let number = 1
    static let sourcePort = 2
    static let destinationPort = 3
  }

  /// Nil for what is no flow of UDP.
  ///
  /// - Parameter attributes: of one entry of the kernel's table.
  init?(attributes: ArraySlice<UInt8>) {
    let parts = Netlink.attributes(attributes)
    guard let original = parts[Attribute.original], let reply = parts[Attribute.reply],
      let destination = Self.place(
        original, address: Attribute.destination, port: Attribute.destinationPort),
      let endpoint = Self.place(reply, address: Attribute.source, port: Attribute.sourcePort)
    else { return nil }
    self.destination = destination
    self.endpoint = endpoint
    tuple = Array(original)
  }

  private static func place(_ tuple: ArraySlice<UInt8>, address: Int, port: Int) -> Place? {
    let parts = Netlink.attributes(tuple)
    guard let addresses = parts[Attribute.addresses], let transport = parts[Attribute.transport]
    else { return nil }
    let hosts = Netlink.attributes(addresses)
    guard let host = hosts[address] ?? hosts[address + Attribute.ipv6Offset] else { return nil }
    let ports = Netlink.attributes(transport)
    // The protocol's number, of IANA's registry.
    guard ports[Attribute.number]?.first == 17, let number = ports[port], number.count == 2,
      let text = IPAddress(bytes: Array(host))?.canonicalText
    else { return nil }
    return Place(
      address: text,
      port: number.reduce(0) { $0 << 8 | Int($1) })
  }
}

extension ServiceTable {
  var udpPorts: [Port] { ports.filter { $0.transport == "udp" } }

  /// Those flows to services whose endpoint no longer serves, or that began when there was none.
  /// Packets of a client that keeps its port would go on there.
  func stale(_ flows: [UDPFlow]) -> [UDPFlow] {
    var endpoints: [UDPFlow.Place: Set<UDPFlow.Place>] = [:]
    var nodePorts: [Int: Set<UDPFlow.Place>] = [:]
    for port in udpPorts {
      let places = Set(
        port.choice.serving.map { UDPFlow.Place(address: $0.address, port: $0.port) })
      for address in port.clusterIPs + port.outsideIPs {
        endpoints[.init(address: address, port: port.port)] = places
      }
      if port.nodePort > 0 { nodePorts[port.nodePort] = places }
    }
    return flows.filter { flow in
      guard let known = endpoints[flow.destination] ?? nodePorts[flow.destination.port] else {
        return false
      }
      return !known.contains(flow.endpoint)
    }
  }
}
