import ClusterConfiguration
import JSONDocument
import KubernetesCore
import PortClaims

/// The fields of its own Node on which a service proxy's rules depend. Pure.
struct ProxyNode: Sendable, Equatable {
  let zone: String?
  private let member: LoadBalancerMember

  /// - Parameter json: Nil for a Node that is not registered. It is in no pool.
  init(_ json: JSONValue?) {
    let node = CoreV1.Node(json ?? [:])
    zone = node.metadata.label("topology.kubernetes.io/zone")
    member = LoadBalancerMember(node)
  }

  /// Returns a Service with the node ports and load balancer addresses that this node forwards.
  ///
  /// The controller publishes an external address with `ipMode: Proxy`, which proxies ignore. Only
  /// the nodes that name it forward it, whether or not they hold it at the moment, and only
  /// on the ports that the Service has claimed there.
  func forwarded(_ json: JSONValue) -> JSONValue {
    var service = CoreV1.Service(json)
    let isInPool = member.isInPool(of: service)
    if isInPool, member.externalAddresses.isEmpty { return json }
    if !isInPool {
      service.spec.healthCheckNodePort = nil
      service.spec.ports = service.spec.ports.map { port in
        var port = port
        port.nodePort = nil
        return port
      }
    }
    guard Self.isBuiltIn(service) else { return service.json }
    let claims = PortClaims(of: service)
    // While the pods are away, the public must not reach a process that came after the Service.
    let published = service.status.loadBalancer.ingress
    let kept = member.externalAddresses.map(\.description).filter { address in
      claims.hostCount(of: address) > 0 && !published.contains { $0.ip == address }
    }.map { address in
      let ports = service.spec.ports.map { port -> JSONValue in
        [
          "port": .int(port.port ?? 0),
          "protocol": .string(port.protocol.isEmpty ? "TCP" : port.protocol),
        ]
      }
      return CoreV1.LoadBalancerIngress(["ip": .string(address), "ports": .array(ports)])
    }
    service.status.loadBalancer.ingress = (published + kept).map { ingress in
      guard !ingress.ports.isEmpty, let address = IPAddress(ingress.ip) else { return ingress }
      var ingress = ingress
      if member.externalAddresses.contains(address) {
        let ports = claimedPorts(of: ingress, at: address, claims)
        ingress.ipMode = isInPool && !member.isExcluded && !ports.isEmpty ? "VIP" : "Proxy"
        if !ports.isEmpty { ingress.ports = ports }
      } else if !isInPool, member.internalAddresses.contains(address) {
        // A controller of release 0.5.0 knows no pools.
        ingress.ipMode = "Proxy"
      }
      return ingress
    }
    return service.json
  }

  /// Whether this node forwards all that the Service's clients connect to, so that its health check
  /// may pass. Only the built-in load balancer's status can show otherwise.
  func forwardsAll(of json: JSONValue, family: IPFamily) -> Bool {
    let service = CoreV1.Service(json)
    guard service.spec.healthCheckNodePort != nil, Self.isBuiltIn(service),
      service.status.loadBalancer.ingress.allSatisfy({ !$0.ports.isEmpty })
    else { return true }
    let claims = PortClaims(of: service)
    var published: [IPAddress: CoreV1.LoadBalancerIngress] = [:]
    for ingress in service.status.loadBalancer.ingress {
      if let address = IPAddress(ingress.ip), address.family == family {
        published[address] = ingress
      }
    }
    let claimed = claims.externalAddresses.compactMap { IPAddress($0) }
      .filter { $0.family == family }
    let isPrivate = IPAddress(service.spec.loadBalancerIP).map(member.internalAddresses.contains)
    let named = member.externalAddresses.filter { $0.family == family && isPrivate != true }
    if named.isEmpty, claimed.isEmpty, published.values.allSatisfy({ $0.ipMode != "Proxy" }) {
      // A load balancer in front of the node ports needs no address of the built-in one.
      return service.spec.ports.allSatisfy { $0.nodePort ?? 0 > 0 }
        || member.internalAddresses.contains { published[$0] != nil }
    }
    func isForwarded(_ address: IPAddress) -> Bool {
      guard !member.isExcluded, let ingress = published[address] else { return false }
      return claimedPorts(of: ingress, at: address, claims).count == ingress.ports.count
    }
    // A claim on an unpublished address of a single host only keeps its ports.
    let floating = Set(
      claimed.filter { published[$0] != nil || claims.hostCount(of: $0.description) > 1 })
    guard !floating.isEmpty else { return named.contains(where: isForwarded) }
    let own = named.filter(floating.contains)
    return !own.isEmpty && own.allSatisfy(isForwarded)
  }

  private static func isBuiltIn(_ service: CoreV1.Service) -> Bool {
    service.status.conditions.contains { $0.type == LoadBalancerMember.conditionType }
  }

  private func claimedPorts(
    of ingress: CoreV1.LoadBalancerIngress, at address: IPAddress, _ claims: PortClaims
  ) -> [CoreV1.PortStatus] {
    let host = member.internalAddresses.first { $0.family == address.family }
    let place = PortClaims.Place(address.description, on: host?.description)
    return ingress.ports.filter { claims.allows(PortClaims.name($0.protocol, $0.port), at: place) }
  }
}
