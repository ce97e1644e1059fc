import JSONDocument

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

  /// Those of a pod, IPv4 only. A pod in the node's network needs none.
  ///
  /// - Parameter address: the pod's own; empty while it has none.
  public static func of(_ pod: JSONValue, address: String) -> [HostPort] {
    guard ServiceTable.isIPv4(address), pod.at("spec", "hostNetwork")?.boolValue != true else {
      return []
    }
    let containers = ["initContainers", "containers"].flatMap {
      pod.at("spec", $0)?.arrayValue ?? []
    }
    return containers.flatMap { $0["ports"]?.arrayValue ?? [] }.compactMap { port in
      guard let hostPort = port["hostPort"]?.intValue, (1...65535).contains(hostPort),
        let number = port["containerPort"]?.intValue, (1...65535).contains(number)
      else { return nil }
      let transport = (port["protocol"]?.stringValue ?? "TCP").lowercased()
      guard ["tcp", "udp", "sctp"].contains(transport) else { return nil }
      var hostAddress = port["hostIP"]?.stringValue ?? ""
      if hostAddress == "0.0.0.0" { hostAddress = "" }
      guard hostAddress.isEmpty || ServiceTable.isIPv4(hostAddress) else { return nil }
      return HostPort(
        hostAddress: hostAddress, hostPort: Int(hostPort), transport: transport,
        address: address, port: Int(number))
    }
  }

  /// A port that is bound to one address comes before one that is bound to all.
  public static func < (left: HostPort, right: HostPort) -> Bool {
    (right.hostAddress, left.hostPort, left.transport, left.address, left.port)
      < (left.hostAddress, right.hostPort, right.transport, right.address, right.port)
  }
}

/// The nftables ruleset of a node's host ports. Pure.
struct HostPortRules: Sendable, Hashable {
  var tableName = "taffrail-host-ports"
  var ports: [HostPort]

  /// The UDP ports of the node that lead elsewhere than by `old`, or nowhere any more.
  func udpPorts(changedFrom old: HostPortRules) -> Set<Int> {
    let changed = Set(ports).symmetricDifference(old.ports)
    return Set(changed.filter { $0.transport == "udp" }.map(\.hostPort))
  }

  /// Replaces the table in one transaction. Its chains come before those of services, so that a
  /// host port wins over a node port of the same number.
  var text: String {
    let mark = "meta mark set meta mark | \(Ruleset.masqueradeMark)"
    let rules = ports.sorted().map { port in
      let bound = port.hostAddress.isEmpty ? "" : "ip daddr \(port.hostAddress) "
      let match = "\(bound)meta l4proto \(port.transport) th dport \(port.hostPort)"
      // A pod that reaches itself through the node must be answered through the node.
      return """
            \(match) ip saddr { 127.0.0.0/8, \(port.address) } \(mark)
            \(match) dnat to \(port.address):\(port.port)

        """
    }
    return """
      table ip \(tableName)
      delete table ip \(tableName)
      table ip \(tableName) {
        chain prerouting {
          type nat hook prerouting priority dstnat - 1; policy accept;
          fib daddr type local jump ports
        }

        chain output {
          type nat hook output priority -101; policy accept;
          fib daddr type local jump ports
        }

        chain postrouting {
          type nat hook postrouting priority srcnat - 1; policy accept;
          \(Ruleset.masqueradeRule)
        }

        # The node forwards its own connections to 127.0.0.1, but nobody else's.
        chain loopback {
          type filter hook prerouting priority raw; policy accept;
          iifname != "lo" ip daddr 127.0.0.0/8 drop
        }

        chain ports {
      \(rules.joined())  }
      }

      """
  }
}
