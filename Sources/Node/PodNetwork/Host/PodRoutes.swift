import Foundation
import KubernetesCore

/// The kernel's routes to single addresses on a link. A CNI plugin that gives each pod its own link,
/// as `ptp` and Calico do, adds one for every address of the pod.
public struct PodRoutes: Sendable {
  /// The metric of the route that the kernel adds for an IPv6 address of the host itself.
  private static let ownAddressMetric: Substring = "00000100"

  /// The destinations by interface name.
  private var destinations: [Substring: Set<IPAddress>] = [:]

  /// Reads the routes of the process's network namespace. An unreadable table counts as empty.
  public static func read() -> PodRoutes {
    func text(_ name: String) -> String {
      let data = try? FileHandle(forReadingAtPath: "/proc/net/\(name)")?.readToEnd()
      return String(decoding: data ?? Data(), as: UTF8.self)
    }
    return PodRoutes(ipv4: text("route"), ipv6: text("ipv6_route"))
  }

  /// Parses the contents of `/proc/net/route` and `/proc/net/ipv6_route`.
  init(ipv4: String, ipv6: String) {
    for fields in Self.rows(ipv4) where fields[7] == "FFFFFFFF" && Self.isDirect(fields[3]) {
      guard let value = UInt32(fields[1], radix: 16) else { continue }
      destinations[fields[0], default: []].insert(IPAddress(ipv4Value: UInt32(bigEndian: value)))
    }
    for fields in Self.rows(ipv6) where fields[1] == "80" && Self.isDirect(fields[8]) {
      guard fields[5] != Self.ownAddressMetric, let value = UInt128(fields[0], radix: 16),
        let address = IPAddress(bytes: withUnsafeBytes(of: value.bigEndian) { Array($0) })
      else { continue }
      destinations[fields[9], default: []].insert(address)
    }
  }

  /// Returns the address of the other family that belongs to the pod with `address`.
  ///
  /// - Returns: Nil unless the pod's link leads to exactly one address of each family in `ranges`.
  public func counterpart(of address: IPAddress, within ranges: IPRanges) -> IPAddress? {
    let links = destinations.values.filter { $0.contains(address) }
    guard links.count == 1 else { return nil }
    let others = links[0].filter { $0 != address && ranges[$0.family]?.contains($0) == true }
    return others.count == 1 ? others.first { $0.family != address.family } : nil
  }

  private static func rows(_ table: String) -> [[Substring]] {
    table.split(separator: "\n").map { $0.split(whereSeparator: \.isWhitespace) }
      .filter { $0.count >= 10 }
  }

  /// Whether the flags are `RTF_UP` and at most `RTF_HOST`, unlike a gateway's or a local route's.
  private static func isDirect(_ flags: Substring) -> Bool {
    [0x1, 0x5].contains(UInt32(flags, radix: 16))
  }
}
