import KubernetesCore

/// The use of an IPv4 range as a pool of cluster IPs.
extension IPRange {
  /// Parses an IPv4 CIDR with a prefix length from 8 to 30 and clears its host bits.
  public init?(serviceRange text: String) {
    guard let range = IPRange(text), !range.address.isIPv6, (8...30).contains(range.prefixLength)
    else { return nil }
    self = range.masked
  }

  /// The number of allocatable addresses: all but the network and broadcast addresses.
  public var usableCount: Int { (1 << (32 - prefixLength)) - 2 }

  /// Returns the cluster IP at `offset`, which must be from 1 to `usableCount`.
  public func clusterIP(at offset: Int) -> String { (address(at: offset) ?? last).description }

  /// The tenth address, which is reserved for DNS; nil if the range is too small.
  public var dnsAddress: String? { usableCount >= 10 ? clusterIP(at: 10) : nil }

  /// Returns whether the address is allocatable.
  public func isUsable(_ address: IPAddress) -> Bool {
    contains(address) && address != first && address != last
  }
}
