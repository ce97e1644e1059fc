import JSONDocument
import KubernetesCore

/// The labels and addresses by which a Node takes part in the built-in load balancer. Pure.
///
/// The controller, the service proxy and the import all decide from this value.
package struct LoadBalancerMember: Sendable, Hashable {
  /// Limits a Service, including its node ports, to the Nodes with the same value.
  package static let poolLabel: String = "taffrail.dev/load-balancer-pool"
  package static let exclusionLabel: String =
    "node.kubernetes.io/exclude-from-external-load-balancers"
  /// The condition that marks the status of a Service as written by the built-in controller.
  package static let conditionType: String = "taffrail.dev/LoadBalancerReady"
  /// Marks a Node whose addresses a cloud controller manager writes.
  package static let cloudAnnotation: String = "alpha.kubernetes.io/provided-node-ip"

  package let pool: String?
  package let isExcluded: Bool
  /// The routable InternalIPs.
  package let internalAddresses: [IPAddress]
  /// The other routable ExternalIPs. A cloud provider's are left out: no operator has chosen to
  /// expose Services on them.
  package let externalAddresses: [IPAddress]

  package init(_ node: CoreV1.Node) {
    func addresses(_ type: String) -> [IPAddress] {
      node.status.addresses.filter { $0.type == type }.compactMap { IPAddress(strict: $0.address) }
        .filter(\.isGlobalUnicast)
    }
    let (metadata, own) = (node.metadata, addresses("InternalIP"))
    // An upstream kubelet, which reports no ports, may have a provider without the annotation.
    let usesCloudProvider =
      metadata.annotation(Self.cloudAnnotation) != nil
      || !node.spec.providerID.isEmpty && metadata.annotation(NodeAnnotation.listeningPorts) == nil
    pool = metadata.label(Self.poolLabel)
    isExcluded = metadata.label(Self.exclusionLabel) != nil
    internalAddresses = own
    externalAddresses =
      usesCloudProvider ? [] : addresses("ExternalIP").filter { !own.contains($0) }
  }

  /// Whether a Service has no pool, or this node's.
  package func isInPool(of service: CoreV1.Service) -> Bool {
    service.metadata.label(Self.poolLabel).map { $0 == pool } ?? true
  }
}
