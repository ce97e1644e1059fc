import KubernetesCore
import Testing

@Suite struct IPRangeTests {
  @Test(
    arguments: [
      ("0.0.0.0", 0), ("127.0.0.1", 0x7F00_0001), ("255.255.255.255", .max), ("", nil),
      ("1.2.3", nil), ("1.2.3.4.5", nil), ("256.1.1.1", nil), ("01.2.3.4", nil), ("1.2.3.-4", nil),
      ("a.b.c.d", nil), ("1..2.3", nil), ("::1", nil),
    ] as [(String, UInt32?)])
  func strictIPv4Addresses(text: String, value: UInt32?) {
    #expect(IPAddress(ipv4: text)?.ipv4Value == value)
    if let value { #expect(IPAddress(ipv4Value: value).description == text) }
  }

  @Test(arguments: [
    "", "10.0.0.0", "10.0.0/8", "10.0.0.0/33", "10.0.0.256/8", "1.2.3.4/-1", "1.2.3.4/",
    "10.0.0.1/8", "10.0.0.0/008", "010.0.0.0/8", "fd00::/8",
  ])
  func strictIPv4RangeRejects(text: String) { #expect(IPRange(ipv4: text) == nil) }

  @Test(arguments: [
    ("10.244.1.7/24", "10.244.1.0 10.244.1.255 10.244.1.3"),
    ("0.0.0.0/0", "0.0.0.0 255.255.255.255 0.0.0.3"),
    ("255.255.255.254/31", "255.255.255.254 255.255.255.255"), ("1.2.3.4/32", "1.2.3.4 1.2.3.4"),
    ("fd00::7/120", "fd00:: fd00::ff fd00::3"), ("::1/128", "::1 ::1"),
    ("::/0", ":: ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff ::3"),
  ])
  func firstLastAndFourthAddress(text: String, expected: String) throws {
    let range = try #require(IPRange(text))
    let addresses = [range.first, range.last, range.address(at: 3), range.address(at: -1)]
    #expect(addresses.compactMap { $0?.description }.joined(separator: " ") == expected)
    #expect(range.contains(range.first) && range.contains(range.last) && range.first <= range.last)
  }

  @Test(
    arguments: [
      (3, 24, "10.244.3.0/24"), (255, 24, "10.244.255.0/24"), (0, 16, "10.244.0.0/16"),
      (256, 24, nil), (-1, 24, nil), (0, 8, nil), (0, 33, nil),
    ] as [(Int, Int, String?)])
  func subranges(index: Int, length: Int, expected: String?) {
    let range = IPRange(ipv4: "10.244.0.0/16")
    #expect(range?.subrange(index, prefixLength: length)?.description == expected)
  }

  @Test(arguments: [
    ("10.0.0.0/8", "10.96.0.0/16", true), ("10.96.0.0/16", "10.97.0.0/16", false),
    ("0.0.0.0/0", "::/0", false), ("fd00::/8", "fd12::/64", true),
  ])
  func overlapIsSymmetric(one: String, other: String, overlaps: Bool) throws {
    let (one, other) = (try #require(IPRange(one)), try #require(IPRange(other)))
    #expect(one.overlaps(other) == overlaps && other.overlaps(one) == overlaps)
  }

  @Test(arguments: [
    ("::", "unspecified"), ("127.9.0.1", "loopback"), ("::1", "loopback"),
    ("169.254.0.1", "link"), ("febf::1", "link"), ("224.0.0.9", "multicast linkMulticast"),
    ("ff12::1", "multicast linkMulticast"), ("239.0.0.1", "multicast"), ("ff05::1", "multicast"),
    ("255.255.255.255", ""), ("fec0::1", "global"), ("10.0.0.1", "global"),
  ])
  func addressClasses(text: String, expected: String) throws {
    let address = try #require(IPAddress(text))
    let classes = [
      ("unspecified", address.isUnspecified), ("loopback", address.isLoopback),
      ("link", address.isLinkLocal), ("multicast", address.isMulticast),
      ("linkMulticast", address.isLinkLocalMulticast), ("global", address.isGlobalUnicast),
    ]
    #expect(classes.filter(\.1).map(\.0).joined(separator: " ") == expected)
  }
}
