import KubernetesCore

extension IPFamily {
  /// The nftables name of the table family and of the header, as in `ip6 saddr`.
  public var nftName: String { self == .ipv4 ? "ip" : "ip6" }

  /// The nftables type of an address in a set or map.
  public var nftAddressType: String { self == .ipv4 ? "ipv4_addr" : "ipv6_addr" }
}
