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
  /// The InternalIPs in the order of the status.
  var internalAddresses: [IPAddress] {
    status.addresses.filter { $0.type == "InternalIP" }.compactMap { IPAddress(strict: $0.address) }
  }
}
