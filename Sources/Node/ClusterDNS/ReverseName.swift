import KubernetesCore

/// The name of an address in `in-addr.arpa` (RFC 1035, section 3.5) or `ip6.arpa` (RFC 3596,
/// section 2.5).
struct ReverseName: Sendable {
  private static let ipv4Zone: DNSName = DNSName("in-addr.arpa") ?? .root
  private static let ipv6Zone: DNSName = DNSName("ip6.arpa") ?? .root

  let address: IPAddress

  var zone: DNSName { address.isIPv6 ? Self.ipv6Zone : Self.ipv4Zone }

  /// Returns nil unless `name` stands for one whole address.
  init?(_ name: DNSName) {
    if let labels = name.relative(to: Self.ipv4Zone), labels.count == 4,
      let address = IPAddress(ipv4: labels.reversed().joined(separator: "."))
    {
      self.address = address
      return
    }
    guard let labels = name.relative(to: Self.ipv6Zone), labels.count == 32 else { return nil }
    let nibbles = labels.reversed().compactMap { $0.utf8.count == 1 ? UInt8($0, radix: 16) : nil }
    guard nibbles.count == 32,
      let address = IPAddress(bytes: (0..<16).map { nibbles[2 * $0] << 4 | nibbles[2 * $0 + 1] })
    else { return nil }
    self.address = address
  }
}
