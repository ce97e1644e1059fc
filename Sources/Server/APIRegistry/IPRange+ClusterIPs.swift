import KubernetesCore

/// The use of a range as a pool of cluster IPs.
extension IPRange {
  /// Parses a CIDR with a prefix of at least 8 bits and at least two host bits, and clears those.
  public init?(serviceRange text: String) {
    guard let range = IPRange(text), !range.address.isMapped, range.prefixLength >= 8,
      range.hostBitCount >= 2
    else { return nil }
    self = range.masked
  }

  private var hostBitCount: Int { (address.isIPv6 ? 128 : 32) - prefixLength }

  /// The number of addresses from which one is chosen: all but the network address and IPv4's
  /// broadcast address. Of a larger IPv6 range only the first 2^62 count.
  public var usableCount: Int { (1 << min(hostBitCount, 62)) - (address.isIPv6 ? 1 : 2) }

  /// Returns the cluster IP at `offset`, which must be from 1 to `usableCount`.
  public func clusterIP(at offset: Int) -> String { (address(at: offset) ?? last).description }

  /// The tenth address, which is reserved for DNS; nil if the range is too small.
  public var dnsAddress: String? { usableCount >= 10 ? clusterIP(at: 10) : nil }

  /// Returns whether the address is allocatable.
  public func isUsable(_ address: IPAddress) -> Bool {
    contains(address) && address != first && (address.isIPv6 || address != last)
  }
}

extension DualStack where Element == IPRange {
  /// Parses one service range, or one of each family separated by a comma.
  public init?(serviceRanges text: String) {
    let parts = text.split(separator: ",", omittingEmptySubsequences: false)
    let ranges = parts.compactMap { IPRange(serviceRange: $0.filter { $0 != " " }) }
    guard ranges.count == parts.count else { return nil }
    self.init(ranges)
  }
}
