import KubernetesCore
import Synchronization

/// Allocates the addresses of pods that do not run.
package final class HollowAddresses: Sendable {
  private let next: Mutex<Int>

  /// - Parameter offset: The number of addresses to skip.
  package init(offset: Int = 0) { next = Mutex(offset) }

  /// Returns the addresses of a hollow node, separated by a comma.
  ///
  /// Endpoints cannot have the loopback address, so it is replaced by one from the ranges for
  /// benchmarks (RFC 2544 and 5180). That depends only on the node's name, and differs among the
  /// nodes of one name prefix.
  ///
  /// - Parameter configured: One address per IP family, separated by a comma.
  package static func node(_ name: String, configured: String) -> String {
    let digits = name.utf8.reversed().prefix { (48...57).contains($0) }.prefix(5).reversed()
    let ordinal = digits.reduce(0) { $0 * 10 + Int($1 - 48) }
    // 198.18.0.0/15 has room for 13 prefixes of 10,000 nodes.
    let block = name.utf8.dropLast(digits.count).reduce(0) { ($0 * 31 + Int($1)) % 13 }
    let number = (block * 10_000 + ordinal) % 130_001
    let low = [number >> 16, number >> 8 & 255, number & 255].map { UInt8($0) }
    let replacements: [Substring: [UInt8]] = [
      "127.0.0.1": [198, 18 + low[0], low[1], low[2]],
      "::1": [0x20, 1, 0, 2, 0, 0, 0, 1, 0, 0, 0, 0, 0] + low,
    ]
    return configured.split(separator: ",").map { address in
      replacements[address].flatMap { IPAddress(bytes: $0) }?.description ?? String(address)
    }.joined(separator: ",")
  }

  /// From the range for carriers' own use (RFC 6598), which no pod or service range overlaps
  /// by accident: four million, then over again.
  /// IPv6 addresses are from the range for benchmarks (RFC 5180).
  ///
  /// - Parameter hostIP: The node's addresses, separated by a comma.
  /// - Returns: One address for each of those, of the same family and in the same form.
  package func take(hostIP: String = "") -> String {
    let number = next.withLock { number in
      number = (number + 1) % (1 << 22)
      return number
    }
    let low = [number >> 16, number >> 8 & 255, number & 255].map { UInt8($0) }
    return (IPAddresses(parsing: hostIP)?.families ?? [.ipv4]).compactMap { family in
      let bytes: [UInt8] =
        family == .ipv4
        ? [100, 64 + low[0], low[1], low[2]]
        : [0x20, 1, 0, 2] + Array(repeating: 0, count: 9) + low
      return IPAddress(bytes: bytes)?.description
    }.joined(separator: ",")
  }
}
