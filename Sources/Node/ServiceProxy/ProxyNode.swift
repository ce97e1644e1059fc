import ClusterConfiguration
import JSONDocument
import KubernetesCore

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
  /// the nodes that name it forward it, whether or not they hold it at the moment.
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
    guard service.status.conditions.contains(where: { $0.type == LoadBalancerMember.conditionType })
    else { return service.json }
    service.status.loadBalancer.ingress = service.status.loadBalancer.ingress.map { ingress in
      guard !ingress.ports.isEmpty, let address = IPAddress(ingress.ip) else { return ingress }
      var ingress = ingress
      if member.externalAddresses.contains(address) {
        ingress.ipMode = isInPool && !member.isExcluded ? "VIP" : "Proxy"
      } else if !isInPool, member.internalAddresses.contains(address) {
        // A controller of release 0.5.0 knows no pools.
        ingress.ipMode = "Proxy"
      }
      return ingress
    }
    return service.json
  }
}
