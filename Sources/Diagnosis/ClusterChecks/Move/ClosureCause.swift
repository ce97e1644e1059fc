import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// The reason why a load balancer loses a frontend in a move, and the next step. Pure.
struct ClosureCause: Hashable {
  /// Distinguishes the findings of one Service.
  let aspect: String
  let remedy: String

  /// - Parameters:
  ///   - service: The Service after the move.
  ///   - wasPublished: Whether the source's status has the address.
  ///   - pending: The Services without an address in the source, with their status after the move.
  ///   - accept: The option that accepts the finding.
  init(
    of frontend: Frontend, service: CoreV1.Service, wasPublished: Bool, pending: [CoreV1.Service],
    model: ExposureModel, accept: String
  ) {
    let (address, requested) = (frontend.address ?? "", service.spec.loadBalancerIP)
    let member = model.plannedMember(frontend.node)
    let option = "node-external-ip in the options.yaml of its hosts"
    if !service.status.conditions.contains(where: { $0.type == LoadBalancerMember.conditionType }) {
      aspect = "controller"
      remedy =
        "the built-in load balancer does not serve it; if no client connects there, pass \(accept)"
    } else if member == nil, wasPublished {
      aspect = "foreign addresses"
      remedy =
        "if another load balancer such as MetalLB assigns the address, import with "
        + "--set loadBalancer=false; otherwise add it to \(option)"
    } else if !requested.isEmpty, !model.isPlanned(requested) {
      aspect = "loadBalancerIP"
      remedy =
        "add \(requested) to \(option), or remove spec.loadBalancerIP, which ServiceLB ignored"
    } else if member == nil {
      aspect = "API addresses"
      remedy =
        "k3s has the address only in --tls-san or --server; add it to \(option), or, if it "
        + "is only for the API, write none there for each server without an external address, "
        + "or pass \(accept)"
    } else if member?.isExcluded == true {
      aspect = "excluded nodes"
      remedy = "remove the node's label \(LoadBalancerMember.exclusionLabel), or pass \(accept)"
    } else if member?.isInPool(of: service) == false {
      aspect = "pool"
      remedy =
        "give the node the Service's label \(LoadBalancerMember.poolLabel), or pass \(accept)"
    } else if let rival = pending.first(where: { Self.serves($0, frontend) }) {
      aspect = "Service \(rival.metadata.namespace)/\(rival.metadata.name)"
      remedy =
        "\(aspect) is pending now and would get the port first; delete that Service or change its port"
    } else if member?.has(address) == false {
      aspect = "addresses"
      remedy = "add the address to \(option), or pass \(accept)"
    } else if !requested.isEmpty, service.loadBalancerCondition?.reason != "PortConflict" {
      aspect = "loadBalancerIP"
      remedy = "remove spec.loadBalancerIP, which ServiceLB ignored"
    } else {
      aspect = Self.otherAspect
      let pod = service.spec.externalTrafficPolicy == "Local" ? " and a ready pod" : ""
      remedy = "the Service needs all of its ports free\(pod) on the node; otherwise pass \(accept)"
    }
  }

  private static let otherAspect: String = "ports"

  /// False if the Service's condition says more.
  var isSpecific: Bool { aspect != Self.otherAspect }

  private static func serves(_ service: CoreV1.Service, _ frontend: Frontend) -> Bool {
    service.spec.ports.contains { $0.title == frontend.port }
      && service.status.loadBalancer.ingress.contains { $0.ip == frontend.address }
  }
}

extension LoadBalancerMember {
  fileprivate func has(_ address: String) -> Bool {
    (internalAddresses + externalAddresses).contains { $0.description == address }
  }
}

extension CoreV1.Service {
  /// The verdict of the built-in load balancer, or else the last condition of another one.
  var loadBalancerCondition: MetaV1.Condition? {
    status.conditions.first { $0.type == LoadBalancerMember.conditionType }
      ?? status.conditions.last
  }
}
