import JSONDocument
import KubernetesCore

/// Returns the reason why a node may not make new claims; nil if it may.
package typealias NodeClaimCheck = @Sendable (_ node: String, NodeClaims) -> String?

/// The values of a Node by which others send it traffic or pods. Pure.
///
/// Routes, load balancers, DNS and the API servers act on the addresses and pod ranges. Local
/// volumes and pinned pods follow the host name label, and a cloud controller the provider ID.
package struct NodeClaims: Sendable, Equatable {
  /// A value that only one node can have. Only hosts can share an external address.
  package enum Value: Sendable, Hashable, CustomStringConvertible {
    case address(IPAddress)
    case externalAddress(IPAddress)
    case hostname(String)
    case providerID(ExactString)

    /// The value without the type of its address.
    package var untyped: Value {
      if case .externalAddress(let address) = self { .address(address) } else { self }
    }

    package var description: String {
      switch self {
      case .address(let address), .externalAddress(let address): "the address \(address)"
      case .hostname(let name): "the label \(NodeClaims.hostnameLabel)=\(name)"
      case .providerID(let id): "the provider ID \(GoFormat.quoted(id.string))"
      }
    }
  }

  private static let hostnameLabel: String = "kubernetes.io/hostname"
  private static let addressAnnotations: [String] = [
    NodeAnnotation.hostNetwork, NodeAnnotation.secondaryHostNetwork,
    "alpha.kubernetes.io/provided-node-ip",
  ]

  package var values: Set<Value> = []
  package var podRanges: Set<IPRange> = []

  package var isEmpty: Bool { values.isEmpty && podRanges.isEmpty }

  package init() {}

  /// - Parameter countsHollow: Whether the status addresses of a hollow node are included.
  package init(_ node: CoreV1.Node, countsHollow: Bool = false) {
    func items(_ annotation: String) -> [String] {
      (node.metadata.annotation(annotation) ?? "").split(separator: ",").map {
        String($0.filter { !$0.isWhitespace })
      }
    }
    // Hollow nodes share an address and get no traffic at it. A node's own name is no address.
    let reported = (Self.isHollow(node) && !countsHollow ? [] : Array(node.status.addresses))
      .filter { $0.type != "Hostname" || $0.address != node.metadata.name }
      .map { ($0.address, $0.type == "ExternalIP") }
    for (text, isExternal) in reported + Self.addressAnnotations.flatMap(items).map({ ($0, false) })
    {
      guard let address = IPAddress(text) ?? IPRange(text)?.address else { continue }
      // Every machine has its own loopback addresses.
      guard !address.isLoopback else { continue }
      let plain = Self.unmapped(address)
      values.insert(isExternal ? .externalAddress(plain) : .address(plain))
    }
    if let name = node.metadata.label(Self.hostnameLabel) { values.insert(.hostname(name)) }
    if !node.spec.providerID.isEmpty {
      values.insert(.providerID(ExactString(node.spec.providerID)))
    }
    let ranges = [node.spec.podCIDR] + node.spec.podCIDRs + items(NodeAnnotation.fixedPodRange)
    podRanges = Set(ranges.compactMap { IPRange($0)?.masked })
  }

  package static func isHollow(_ node: CoreV1.Node) -> Bool {
    node.metadata.label(LocalPath.hollowLabel) != nil
  }

  /// Whether a route to `range` would take traffic from the holder's pods or addresses.
  package func overlap(_ range: IPRange) -> Bool {
    podRanges.contains(where: range.overlaps)
      || values.contains {
        if case .address(let own) = $0.untyped { range.contains(own) } else { false }
      }
  }

  package func subtracting(_ other: NodeClaims) -> NodeClaims {
    var result = self
    result.values.subtract(other.values)
    result.podRanges.subtract(other.podRanges)
    return result
  }

  /// Returns the IPv4 address that an IPv4-mapped IPv6 address stands for.
  private static func unmapped(_ address: IPAddress) -> IPAddress {
    let bytes = address.bytes
    guard bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xFF, 0xFF]) else { return address }
    return IPAddress(bytes: Array(bytes.suffix(4))) ?? address
  }
}
