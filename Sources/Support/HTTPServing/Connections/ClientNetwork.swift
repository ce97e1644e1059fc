import NIOCore

/// Where a connection comes from: an address of IPv4, or the first half of one of IPv6, behind which one client
/// has as many as it likes.
struct ClientNetwork: Sendable, Hashable {
  private var isIPv4 = false
  private var bits: UInt64 = 0

  /// - Parameter address: nil: none is known, as of a socket in the file system.
  init(_ address: SocketAddress?) {
    switch address {
    case .v4(let address)?:
      isIPv4 = true
      bits = UInt64(address.address.sin_addr.s_addr)
    case .v6(let address)?:
      let bytes = withUnsafeBytes(of: address.address.sin6_addr) { Array($0) }
      // One of IPv4, at a socket that takes both (RFC 4291, section 2.5.5.2).
      isIPv4 = bytes.prefix(10).allSatisfy { $0 == 0 } && bytes[10] == 0xFF && bytes[11] == 0xFF
      bits = (isIPv4 ? bytes[12...] : bytes[..<8]).reversed().reduce(0) { $0 << 8 | UInt64($1) }
    case .unixDomainSocket?, nil: break
    }
  }
}

/// How many connections are to go, so that others find room: those who have most give first, until they have no
/// more than the next ones.
struct ConnectionSurplus: Sendable {
  private(set) var left: Int
  private var shares: [ClientNetwork: Int] = [:]

  /// - Parameter counts: how many each client has.
  init(of counts: [ClientNetwork: Int], wanted: Int) {
    left = wanted
    let sorted = counts.sorted { $0.value > $1.value }
    var sum = 0
    for (position, entry) in sorted.enumerated() {
      sum += entry.value
      let next = position + 1 < sorted.count ? sorted[position + 1].value : 0
      // Cut down to what the next one has, these give enough; or there is no next one.
      guard sum - (position + 1) * next >= wanted || next == 0 else { continue }
      let level = max(0, sum - wanted) / (position + 1)
      for (client, count) in sorted[...position] { shares[client] = count - level }
      return
    }
  }

  /// Whether a connection of this client is among those.
  func includes(_ client: ClientNetwork) -> Bool { left > 0 && shares[client] ?? 0 > 0 }

  mutating func give(_ client: ClientNetwork) {
    left -= 1
    shares[client, default: 0] -= 1
  }
}
