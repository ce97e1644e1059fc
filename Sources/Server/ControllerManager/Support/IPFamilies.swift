import KubernetesCore

extension CoreV1.Service {
  /// The families in `spec.ipFamilies`, the primary one first; IPv4 if there are none.
  var families: [IPFamily] {
    let families = spec.ipFamilies.compactMap(IPFamily.init(rawValue:))
    return families.isEmpty ? [.ipv4] : families
  }

  var primaryFamily: IPFamily { families.first ?? .ipv4 }
}

extension CoreV1.Node {
  /// Returns the address on which the kubelet listens. A cloud controller manager may report it as
  /// an ExternalIP, so the annotation that the kubelet leaves for it takes precedence.
  func kubeletAddress(of family: IPFamily) -> IPAddress? {
    let provided = metadata.annotation("alpha.kubernetes.io/provided-node-ip") ?? ""
    return IPAddresses(parsing: provided)?[family]
      ?? internalAddresses.first { $0.family == family }
  }

  /// The InternalIPs in the order of the status.
  var internalAddresses: [IPAddress] {
    status.addresses.filter { $0.type == "InternalIP" }.compactMap { IPAddress(strict: $0.address) }
  }
}
