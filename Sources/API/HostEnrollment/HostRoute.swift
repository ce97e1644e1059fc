import ClusterConfiguration
import KubernetesCore

/// An IPv4 route of a host's main routing table.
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

  public var isDefault: Bool { destination == "0.0.0.0/0" }

  /// Returns whether the destination contains `address`.
  public func covers(_ address: String) -> Bool {
    guard let network = IPRange(ipv4: destination), let address = IPAddress(ipv4: address) else {
      return false
    }
    return network.contains(address)
  }

  /// Describes the first overlap of the cluster's ranges with a host's address or routes.
  ///
  /// A route that is wider than a range is no conflict if it leads through a gateway or covers half
  /// of all addresses, as VPN routes do: the cluster's more specific routes take precedence.
  public static func overlap(
    address: String, routes: [HostRoute], with configuration: ClusterConfiguration
  ) -> String? {
    let ranges = [("pod", configuration.podRange), ("service", configuration.serviceRange)]
    for (name, range) in ranges {
      if let own = IPAddress(ipv4: address), range.contains(own) {
        return "the \(name) range \(range) overlaps this host's address \(address)"
      }
      for route in routes {
        guard let network = IPRange(ipv4: route.destination), network.overlaps(range),
          network.prefixLength > 1,
          route.gateway == nil || network.prefixLength >= range.prefixLength
        else { continue }
        return "the \(name) range \(range) overlaps this host's route to \(network) "
          + "(device \(route.device.debugDescription))"
      }
    }
    return nil
  }
}
