import ClusterConfiguration
import JSONDocument
import KubernetesCore
import PortClaims

/// A protocol and a port number.
struct TransportPort: Sendable, Hashable, CustomStringConvertible {
  /// The form of the `listeningPorts` annotation, such as `TCP/22`.
  let description: String

  init(_ text: String) { description = text }

  init(_ transport: String, _ number: Int64?) {
    description = PortClaims.name(transport, number)
  }
}

/// A node whose addresses can serve as those of a load balancer.
struct LoadBalancerNode: Sendable, Hashable {
  /// SSH, the API server, the service proxy's health check and VXLAN. They are never given
  /// away, even while their process is down.
  private static let systemPorts: [String] = [
    "TCP/22", "TCP/6443", "TCP/7101", "TCP/10250", "TCP/10256", "UDP/8472",
  ]
  /// Reserved unless the kubelet reports them as free, which it does if it can share them.
  private static let dnsPorts: Set<TransportPort> = [
    TransportPort("TCP/53"), TransportPort("UDP/53"),
  ]
  /// Reserved while the cluster encrypts its traffic.
  static let wireGuardPort: TransportPort = TransportPort("UDP/51820")

  var name: String
  /// The first routable InternalIP of each family.
  var addresses: [IPFamily: String]
  /// Several nodes may have the same one.
  var externalAddresses: [IPFamily: [String]]
  var member: LoadBalancerMember
  var reservedPorts: Set<TransportPort>
  /// The ports of the host's own processes, as its kubelet reports them.
  var listeningPorts: Set<TransportPort>
  var isReady: Bool
  /// Whether its service proxy forwards a floating address only as `PortClaims` allow.
  var followsClaims: Bool

  /// Returns nil for a node without a service proxy, and for one that is not ready or is excluded by
  /// label, unless it has an external address and has reported its ports.
  init?(_ json: JSONValue) {
    let node = CoreV1.Node(json)
    let metadata = node.metadata
    member = LoadBalancerMember(node)
    let routable = member.internalAddresses
    let listening = metadata.annotation(NodeAnnotation.listeningPorts)
    isReady = node.isReady
    guard !routable.isEmpty, !metadata.isBeingDeleted, metadata.label("taffrail.dev/hollow") == nil,
      isReady && !member.isExcluded || !member.externalAddresses.isEmpty && listening != nil
    else { return nil }
    name = metadata.name
    addresses = Dictionary(routable.map { ($0.family, $0.description) }) { first, _ in first }
    externalAddresses = Dictionary(grouping: member.externalAddresses, by: \.family)
      .mapValues { $0.map(\.description) }
    reservedPorts = Set(Self.systemPorts.map { TransportPort($0) })
    let configured = metadata.annotation(SystemPorts.annotation)
    followsClaims = configured != nil
    reservedPorts.formUnion(
      (configured ?? "").split(separator: ",").map { TransportPort(String($0)) })
    listeningPorts = Set((listening ?? "").split(separator: ",").map { TransportPort(String($0)) })
    if listening == nil || !listeningPorts.isDisjoint(with: Self.dnsPorts) {
      reservedPorts.formUnion(Self.dnsPorts)
    }
  }

  /// Returns the internal and external addresses of some families.
  func allAddresses(_ families: [IPFamily] = IPFamily.allCases) -> [String] {
    families.compactMap { addresses[$0] } + families.flatMap { externalAddresses[$0] ?? [] }
  }
}
