import ClusterConfiguration
import KubernetesCore

/// A unicast route of a host.
public struct HostRoute: Sendable, Hashable, Codable {
  /// The destination in CIDR notation.
  public var destination: String
  public var device: String
  /// Nil for a directly connected network.
  public var gateway: String?

  public init(destination: String, device: String, gateway: String? = nil) {
    self.destination = destination
    self.device = device
    self.gateway = gateway
  }

  /// Parses `/proc/net/route`. Routes are ordered by metric.
  public static func parse(table: String) -> [HostRoute] {
    // The kernel prints each address as one hexadecimal number in the machine's byte order.
    func address(_ text: Substring) -> String? {
      UInt32(text, radix: 16).map { value in
        withUnsafeBytes(of: value) { $0.map { String($0) }.joined(separator: ".") }
      }
    }
    let rows = table.split(separator: "\n").dropFirst().compactMap { line -> (Int, HostRoute)? in
      // Columns: device, destination, gateway, flags, references, use, metric, mask.
      let fields = line.split(whereSeparator: \.isWhitespace)
      guard fields.count >= 8, let first = address(fields[1]), let gateway = address(fields[2]),
        let metric = Int(fields[6]), let mask = UInt32(fields[7], radix: 16)
      else { return nil }
      let route = HostRoute(
        destination: "\(first)/\(mask.nonzeroBitCount)", device: String(fields[0]),
        gateway: gateway == "0.0.0.0" ? nil : gateway)
      return (metric, route)
    }
    return rows.sorted { $0.0 < $1.0 }.map(\.1)
  }

  /// Parses `/proc/net/ipv6_route`, without local, link-local, multicast and unreachable
  /// destinations. Routes are ordered by metric.
  public static func parse(ipv6Table table: String) -> [HostRoute] {
    // The `RTF_` flags of linux/ipv6_route.h.
    let (reject, anycast, cache, local): (UInt32, UInt32, UInt32, UInt32) = (
      0x200, 0x10_0000, 0x100_0000, 0x8000_0000
    )
    let rows = table.split(separator: "\n").compactMap { line -> (UInt32, HostRoute)? in
      // Columns: destination and its length, source and its length, gateway, metric, references,
      // use, flags, device.
      let fields = line.split(whereSeparator: \.isWhitespace)
      guard fields.count >= 10, let first = IPAddress(ipv6Digits: fields[0]),
        let length = Int(fields[1], radix: 16), let gateway = IPAddress(ipv6Digits: fields[4]),
        let metric = UInt32(fields[5], radix: 16), let flags = UInt32(fields[8], radix: 16),
        flags & (reject | anycast | cache | local) == 0, !first.isLinkLocal, !first.isMulticast
      else { return nil }
      let route = HostRoute(
        destination: "\(first)/\(length)", device: String(fields[9]),
        gateway: gateway.isUnspecified ? nil : gateway.description)
      return (metric, route)
    }
    return rows.sorted { $0.0 < $1.0 }.map(\.1)
  }

  public var family: IPFamily { destination.contains(":") ? .ipv6 : .ipv4 }
  public var isDefault: Bool { destination == "0.0.0.0/0" || destination == "::/0" }

  /// Returns whether the destination contains `address`.
  public func covers(_ address: String) -> Bool {
    guard let network = IPRange(destination), let address = IPAddress(address) else { return false }
    return network.contains(address)
  }

  /// Describes the first overlap of the cluster's ranges with a host's addresses or routes.
  ///
  /// A route that is wider than a range is no conflict if it leads through a gateway or covers half
  /// of all addresses (in IPv6, a /7), as VPN routes do: the cluster's more specific routes take
  /// precedence. Under a third-party CNI plugin, routes to parts of the pod range are that plugin's.
  public static func overlap(
    addresses: [String], routes: [HostRoute], with configuration: ClusterSettings
  ) -> String? {
    let hasPlugin = configuration.settings.network.disabled.contains(.network)
    let ranges =
      configuration.podRanges.map { ("pod", $0) }
      + configuration.serviceRanges.map { ("service", $0) }
    for (name, range) in ranges {
      if let address = addresses.compactMap({ IPAddress($0) }).first(where: { range.contains($0) })
      {
        return "the \(name) range \(range) overlaps this host's address \(address)"
      }
      for route in routes {
        guard let network = IPRange(route.destination), network.overlaps(range),
          network.prefixLength > (network.family == .ipv4 ? 1 : 7),
          route.gateway == nil || network.prefixLength >= range.prefixLength
        else { continue }
        if hasPlugin, name == "pod", network.prefixLength > range.prefixLength { continue }
        return "the \(name) range \(range) overlaps this host's route to \(network) "
          + "(device \(route.device.debugDescription))"
      }
    }
    return nil
  }
}
