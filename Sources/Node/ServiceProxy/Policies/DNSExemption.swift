import KubernetesCore

/// Exempts queries to the built-in DNS from NetworkPolicies under a third-party service proxy, which
/// does not set the conntrack mark of `DNSFailover`.
public struct DNSExemption: Sendable, Hashable {
  private let clusterIP: IPAddress
  private let podRange: IPRange

  /// Returns nil unless `clusterIP`, that of `kube-dns`, has the family of one of the pod ranges.
  public init?(clusterIP: String, podRanges: IPRanges?) {
    guard let address = IPAddress(clusterIP), let range = podRanges?[address.family] else {
      return nil
    }
    (self.clusterIP, podRange) = (address, range)
  }

  /// Returns the rule for the forward hook; nil for the other family. Policies still apply if pods
  /// are the Service's endpoints.
  func rule(_ family: IPFamily) -> String? {
    guard family == clusterIP.family else { return nil }
    let ip = family.nftName
    return "th dport 53 ct status dnat ct original \(ip) daddr \(clusterIP.canonicalText) "
      + "\(ip) daddr != \(podRange) accept"
  }
}
