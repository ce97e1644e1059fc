/// An IPv4 or IPv6 range in CIDR notation, such as `10.0.0.0/24`.
///
/// `address` keeps the host bits that the text had, because validation and CEL report them. They
/// count for equality and `description`; `masked` clears them.
public struct IPRange: Sendable, Hashable, CustomStringConvertible {
  public let address: IPAddress
  /// From 0 to 32 for IPv4, to 128 for IPv6.
  public let prefixLength: Int

  init(address: IPAddress, prefixLength: Int) {
    self.address = address
    self.prefixLength = prefixLength
  }

  /// Returns nil if `prefixLength` is out of range or `first` has host bits.
  public init?(first: IPAddress, prefixLength: Int) {
    guard (0...first.bitCount).contains(prefixLength) else { return nil }
    self.init(address: first, prefixLength: prefixLength)
    if hasHostBits { return nil }
  }

  /// Parses `ADDRESS/LENGTH` of either family and allows host bits.
  public init?(_ text: String) {
    let parts = text.split(separator: "/", omittingEmptySubsequences: false)
    guard parts.count == 2, let address = IPAddress(String(parts[0])),
      parts[1].allSatisfy(\.isNumber), let length = Int(parts[1]),
      (0...address.bitCount).contains(length)
    else { return nil }
    self.init(address: address, prefixLength: length)
  }

  /// Parses only `A.B.C.D/LENGTH` without host bits, the form that configuration files require.
  public init?(ipv4 text: some StringProtocol) {
    guard let range = IPRange(String(text)), !range.address.isIPv6, !range.hasHostBits,
      text.utf8.suffix(3).contains(UInt8(ascii: "/"))
    else { return nil }
    self = range
  }

  public var description: String { "\(address)/\(prefixLength)" }

  private var hostMask: UInt128 { UInt128.max >> (128 - address.bitCount + prefixLength) }

  private func member(_ value: UInt128) -> IPAddress {
    IPAddress(value: value, isIPv6: address.isIPv6)
  }

  /// The lowest address, which is the network address.
  public var first: IPAddress { member(address.value & ~hostMask) }
  /// The highest address, which for IPv4 is the broadcast address.
  public var last: IPAddress { member(address.value | hostMask) }

  public var hasHostBits: Bool { address.value & hostMask != 0 }
  /// The same range without host bits.
  public var masked: IPRange { IPRange(address: first, prefixLength: prefixLength) }

  /// Returns the address `offset` after `first`, or nil outside the range.
  public func address(at offset: Int) -> IPAddress? {
    guard offset >= 0, UInt128(offset) <= hostMask else { return nil }
    return member(first.value + UInt128(offset))
  }

  /// Returns the subrange number `index` with a prefix of `length` bits, or nil outside the range.
  public func subrange(_ index: Int, prefixLength length: Int) -> IPRange? {
    guard index >= 0, (prefixLength...address.bitCount).contains(length),
      index >> (length - prefixLength) == 0
    else { return nil }
    let offset = UInt128(index) << (address.bitCount - length)
    return IPRange(address: member(first.value + offset), prefixLength: length)
  }

  /// Returns whether the address is of the same family and has the range's prefix.
  public func contains(_ other: IPAddress) -> Bool {
    other.isIPv6 == address.isIPv6 && other.value ^ address.value <= hostMask
  }

  public func contains(_ other: IPRange) -> Bool {
    prefixLength <= other.prefixLength && contains(other.address)
  }

  /// Returns whether this range contains `other` and is larger.
  public func strictlyContains(_ other: IPRange) -> Bool {
    prefixLength < other.prefixLength && contains(other.address)
  }

  public func overlaps(_ other: IPRange) -> Bool { contains(other) || other.contains(self) }
}
