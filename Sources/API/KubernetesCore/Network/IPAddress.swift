/// An IPv4 or IPv6 address. IPv4 addresses sort before IPv6 addresses.
public struct IPAddress: Sendable, Hashable, Comparable {
  /// The address as a number; below 2^32 for IPv4.
  let value: UInt128
  public let isIPv6: Bool

  public static let loopback: IPAddress = IPAddress(ipv4Value: 0x7F00_0001)

  init(value: UInt128, isIPv6: Bool) {
    self.value = value
    self.isIPv6 = isIPv6
  }

  /// Creates an IPv4 address from a number in host byte order.
  public init(ipv4Value: UInt32) { self.init(value: UInt128(ipv4Value), isIPv6: false) }

  /// Creates an address from 4 or 16 bytes in network order; nil for any other count.
  public init?(bytes: [UInt8]) {
    guard bytes.count == 4 || bytes.count == 16 else { return nil }
    self.init(value: bytes.reduce(0) { $0 << 8 | UInt128($1) }, isIPv6: bytes.count == 16)
  }

  /// Dotted decimal without leading zeros, or RFC 4291's text without a zone; nil for the rest.
  public init?(_ text: String) {
    let isIPv6 = text.utf8.contains(UInt8(ascii: ":"))
    guard let bytes = isIPv6 ? Self.parseIPv6(text) : Self.parseIPv4(text[...]) else { return nil }
    self.init(bytes: bytes)
  }

  /// Parses only IPv4: dotted decimal without leading zeros, which some resolvers read as octal.
  public init?(ipv4 text: some StringProtocol) {
    guard let bytes = Self.parseIPv4(Substring(text)) else { return nil }
    self.init(bytes: bytes)
  }

  /// The number of an IPv4 address in host byte order; nil for IPv6.
  public var ipv4Value: UInt32? { isIPv6 ? nil : UInt32(value) }

  var bitCount: Int { isIPv6 ? 128 : 32 }

  /// 4 or 16 bytes, in network order.
  public var bytes: [UInt8] {
    stride(from: bitCount - 8, through: 0, by: -8).map { UInt8(truncatingIfNeeded: value >> $0) }
  }

  public static func < (left: IPAddress, right: IPAddress) -> Bool {
    left.isIPv6 == right.isIPv6 ? left.value < right.value : right.isIPv6
  }

  private static func parseIPv4(_ text: Substring) -> [UInt8]? {
    var bytes: [UInt8] = []
    bytes.reserveCapacity(4)
    var number = 0
    var digits = 0
    for letter in text.utf8 {
      if letter == UInt8(ascii: ".") {
        guard digits > 0, bytes.count < 3 else { return nil }
        bytes.append(UInt8(number))
        (number, digits) = (0, 0)
        continue
      }
      let digit = letter &- UInt8(ascii: "0")
      // Zeros in front are not for everybody the same.
      guard digit < 10, digits == 0 || number > 0 else { return nil }
      number = number * 10 + Int(digit)
      digits += 1
      guard number <= 255 else { return nil }
    }
    guard digits > 0, bytes.count == 3 else { return nil }
    bytes.append(UInt8(number))
    return bytes
  }

  private static func groups(_ text: Substring, allowIPv4: Bool) -> [UInt8]? {
    if text.isEmpty { return [] }
    let parts = text.split(separator: ":", omittingEmptySubsequences: false)
    var bytes: [UInt8] = []
    for (index, part) in parts.enumerated() {
      if part.contains(".") {
        guard allowIPv4, index == parts.count - 1, let tail = parseIPv4(part) else { return nil }
        bytes += tail
        continue
      }
      guard (1...4).contains(part.utf8.count), part.allSatisfy(\.isHexDigit),
        let group = UInt16(part, radix: 16)
      else { return nil }
      bytes += [UInt8(group >> 8), UInt8(group & 0xFF)]
    }
    return bytes
  }

  private static func parseIPv6(_ text: String) -> [UInt8]? {
    var gap: Substring.Index?
    var index = text.startIndex
    while index < text.endIndex {
      if text[index...].hasPrefix("::") {
        gap = index
        break
      }
      index = text.index(after: index)
    }
    guard let gap else {
      guard let bytes = groups(text[...], allowIPv4: true), bytes.count == 16 else { return nil }
      return bytes
    }
    guard let head = groups(text[..<gap], allowIPv4: false),
      let tail = groups(text[text.index(gap, offsetBy: 2)...], allowIPv4: true),
      head.count + tail.count <= 14
    else { return nil }
    return head + [UInt8](repeating: 0, count: 16 - head.count - tail.count) + tail
  }

  public var isUnspecified: Bool { value == 0 }

  public var isLoopback: Bool { isIPv6 ? value == 1 : value >> 24 == 127 }

  public var isLinkLocal: Bool { isIPv6 ? value >> 118 == 0xFE80 >> 6 : value >> 16 == 0xA9FE }

  public var isMulticast: Bool { isIPv6 ? value >> 120 == 0xFF : value >> 28 == 0xE }

  /// As Go's method of that name says it: whatever may be one host's address beyond its own link,
  /// private or not.
  public var isGlobalUnicast: Bool {
    !isUnspecified && !isLoopback && !isMulticast && !isLinkLocal
      && ipv4Value != .max
  }

  public var isLinkLocalMulticast: Bool {
    isIPv6 ? (value >> 112) & 0xFF0F == 0xFF02 : value >> 8 == 0xE0_0000
  }
}
