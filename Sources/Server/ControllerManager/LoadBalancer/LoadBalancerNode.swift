import JSONDocument
import KubernetesCore

/// A protocol and a port number.
struct TransportPort: Sendable, Hashable, CustomStringConvertible {
  /// The form of the `listeningPorts` annotation, such as `TCP/22`.
  let description: String

  init(_ text: String) { description = text }

  init(_ transport: String, _ number: Int64?) {
    description = "\(transport.isEmpty ? "TCP" : transport)/\(number ?? 0)"
  }
}

/// A node whose address can serve as the address of a load balancer.
struct LoadBalancerNode: Sendable, Hashable {
  /// SSH, DNS, the API server, the service proxy's health check and VXLAN. They are never given
  /// away, even while their process is down.
  private static let systemPorts: [String] = [
    "TCP/22", "TCP/53", "UDP/53", "TCP/6443", "TCP/7101", "TCP/10250", "TCP/10256", "UDP/8472",
  ]

  var name: String
  var address: String
  var reservedPorts: Set<TransportPort>
  /// The ports of the host's own processes, as its kubelet reports them.
  var listeningPorts: Set<TransportPort>

  /// Returns nil for a node that is not ready, is excluded by label or has no service proxy.
  init?(_ json: JSONValue) {
    let node = CoreV1.Node(json)
    let metadata = node.metadata
    let address = node.status.addresses.first {
      $0.type == "InternalIP" && IPAddress(ipv4: $0.address)?.isGlobalUnicast == true
    }
    guard let address, node.isReady, !metadata.isBeingDeleted,
      metadata.label("node.kubernetes.io/exclude-from-external-load-balancers") == nil,
      metadata.label("taffrail.dev/hollow") == nil
    else { return nil }
    name = metadata.name
    self.address = address.address
    reservedPorts = Set(Self.systemPorts.map { TransportPort($0) })
    let listening = metadata.annotation(NodeAnnotation.listeningPorts) ?? ""
    listeningPorts = Set(listening.split(separator: ",").map { TransportPort(String($0)) })
  }
}
