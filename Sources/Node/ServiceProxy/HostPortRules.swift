import JSONDocument
import KubernetesCore
import PodNetwork

/// A port of a node that leads to a container's.
public struct HostPort: Sendable, Hashable, Comparable {
  /// The node's address that it is bound to; empty: all of them.
  public var hostAddress: String
  public var hostPort: Int
  /// `tcp`, `udp` or `sctp`.
  public var transport: String
  /// The pod's.
  public var address: String
  public var port: Int
  public var family: IPFamily

  /// Those of a pod, for each family in which it has an address. A `hostIP`, even `0.0.0.0` or
  /// `::`, limits a port to its family. A pod in the node's network needs none.
  ///
  /// - Parameter addresses: the pod's own; empty while it has none.
  public static func of(_ pod: JSONValue, addresses: [String]) -> [HostPort] {
    if pod.at("spec", "hostNetwork")?.boolValue == true { return [] }
    return IPFamily.allCases.flatMap { family in
      addresses.compactMap(family.address).first.map { of(pod, address: $0, family) } ?? []
    }
  }

  private static func of(_ pod: JSONValue, address: String, _ family: IPFamily) -> [HostPort] {
    let containers = ["initContainers", "containers"].flatMap {
      pod.at("spec", $0)?.arrayValue ?? []
    }
    return containers.flatMap { $0["ports"]?.arrayValue ?? [] }.compactMap { port in
      guard let hostPort = port["hostPort"]?.intValue, (1...65535).contains(hostPort),
        let number = port["containerPort"]?.intValue, (1...65535).contains(number)
      else { return nil }
      let transport = (port["protocol"]?.stringValue ?? "TCP").lowercased()
      guard ["tcp", "udp", "sctp"].contains(transport) else { return nil }
      let hostIP = port["hostIP"]?.stringValue ?? ""
      guard var hostAddress = hostIP.isEmpty ? "" : family.address(hostIP) else { return nil }
      if hostAddress == family.unspecifiedAddress { hostAddress = "" }
      return HostPort(
        hostAddress: hostAddress, hostPort: Int(hostPort), transport: transport,
        address: address, port: Int(number), family: family)
    }
  }

  /// A port that is bound to one address comes before one that is bound to all.
  public static func < (left: HostPort, right: HostPort) -> Bool {
    (right.hostAddress, left.hostPort, left.transport, left.address, left.port)
      < (left.hostAddress, right.hostPort, right.transport, right.address, right.port)
  }
}

/// The nftables ruleset of a node's host ports in one IP family. Pure.
struct HostPortRules: Sendable, Hashable {
  let family: IPFamily
  let ports: [HostPort]

  /// Ignores the ports of the other family.
  init(family: IPFamily, ports: [HostPort]) {
    self.family = family
    self.ports = ports.filter { $0.family == family }.sorted()
  }

  private static let loopbackGuard: String = """
      # The node forwards its own connections to 127.0.0.1, but nobody else's.
      chain loopback {
        type filter hook prerouting priority raw; policy accept;
        iifname != "lo" ip daddr 127.0.0.0/8 drop
      }


    """

  /// The UDP ports of the node that lead elsewhere than by `old`, or nowhere any more.
  func udpPorts(changedFrom old: HostPortRules) -> Set<Int> {
    let changed = Set(ports).symmetricDifference(old.ports)
    return Set(changed.filter { $0.transport == "udp" }.map(\.hostPort))
  }

  /// Replaces the table in one transaction. Its chains come before those of services, so that a
  /// host port wins over a node port of the same number.
  var text: String {
    let mark = "meta mark set meta mark | \(Ruleset.masqueradeMark)"
    let (ip, tableName) = (family.nftName, ProxyTable.hostPorts.name)
    let loopback = family == .ipv4 ? "127.0.0.0/8, " : ""
    // IPv6 has no `route_localnet`, so a forwarded connection from ::1 would hang.
    let routable = family == .ipv4 ? "" : "ip6 saddr != ::1 "
    let rules = ports.map { port in
      let bound = port.hostAddress.isEmpty ? "" : "\(ip) daddr \(port.hostAddress) "
      let match = "\(bound)meta l4proto \(port.transport) th dport \(port.hostPort)"
      // A pod that reaches itself through the node must be answered through the node.
      return """
            \(match) \(ip) saddr { \(loopback)\(port.address) } \(mark)
            \(match) dnat to \(family.target(port.address, port: port.port))

        """
    }
    return """
      table \(ip) \(tableName)
      delete table \(ip) \(tableName)
      table \(ip) \(tableName) {
        chain prerouting {
          type nat hook prerouting priority dstnat - 1; policy accept;
          fib daddr type local jump ports
        }

        chain output {
          type nat hook output priority -101; policy accept;
          \(routable)fib daddr type local jump ports
        }

        chain postrouting {
          type nat hook postrouting priority srcnat - 1; policy accept;
          \(Ruleset.masqueradeRule)
        }

      \(family == .ipv4 ? Self.loopbackGuard : "")  chain ports {
      \(rules.joined())  }
      }

      """
  }
}
