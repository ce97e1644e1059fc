import KubernetesCore
import Synchronization

/// Allocates the addresses of pods that do not run.
package final class HollowAddresses: Sendable {
  private let next: Mutex<Int>

  /// - Parameter offset: The number of addresses to skip.
  package init(offset: Int = 0) { next = Mutex(offset) }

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
