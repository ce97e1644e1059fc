/// An IP version, named as in `Service.spec.ipFamilies` and `EndpointSlice.addressType`.
public enum IPFamily: String, Sendable, CaseIterable, CustomStringConvertible {
  case ipv4 = "IPv4"
  case ipv6 = "IPv6"

  public var description: String { rawValue }
}

extension IPAddress: DualStackElement {
  public var family: IPFamily { isIPv6 ? .ipv6 : .ipv4 }

  /// The address as it stands before a port or in a URL: in brackets if it is IPv6.
  public var urlHost: String { isIPv6 ? "[\(self)]" : description }

  /// Parses an address of either family, but not an IPv4-mapped IPv6 address.
  public init?(strict text: String) {
    guard let address = IPAddress(text), !address.isMapped else { return nil }
    self = address
  }
}

extension IPRange: DualStackElement {
  public var family: IPFamily { address.family }

  /// Parses a range of either family without host bits, the form that configuration requires.
  public init?(strict text: String) {
    guard let range = IPRange(ipv4: text) ?? (text.contains(":") ? IPRange(text) : nil),
      !range.hasHostBits, !range.address.isMapped
    else { return nil }
    self = range
  }
}
