import NIOCore

/// IP addresses as their 4 or 16 bytes.
enum AddressBytes {
  /// Returns nil for a host name. An IPv4-mapped address has 4 bytes.
  static func parse(_ text: String) -> [UInt8]? {
    guard !text.contains("%") else { return nil }
    switch try? SocketAddress(ipAddress: text, port: 0) {
    case .v4(let socket): return withUnsafeBytes(of: socket.address.sin_addr) { Array($0) }
    case .v6(let socket): return withUnsafeBytes(of: socket.address.sin6_addr) { unmapped($0) }
    default: return nil
    }
  }

  static func unmapped(_ bytes: some Collection<UInt8>) -> [UInt8] {
    let prefix = [UInt8](repeating: 0, count: 10) + [0xFF, 0xFF]
    return Array(bytes.dropFirst(bytes.count == 16 && bytes.starts(with: prefix) ? 12 : 0))
  }

  /// Whether `address` equals `network` in the bits of `mask`.
  static func matches(
    _ address: some Collection<UInt8>, network: some Collection<UInt8>,
    mask: some Collection<UInt8>
  ) -> Bool {
    address.count == network.count
      && zip(zip(address, network), mask).allSatisfy { ($0.0 ^ $0.1) & $1 == 0 }
  }
}

extension Sequence<UInt8> {
  var asciiLowercased: [UInt8] { map { (0x41...0x5A).contains($0) ? $0 | 0x20 : $0 } }
}
