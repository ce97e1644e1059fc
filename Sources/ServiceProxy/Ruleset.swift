/// The nftables ruleset of one node: services in, text for `nft -f -` out.
///
/// Addresses and ports lead through one verdict map to a chain per service port, which draws an
/// endpoint; a chain per endpoint rewrites the destination. The size of the rules a packet passes
/// does not grow with the number of services (KEP-3866).
public struct Ruleset: Sendable, Hashable {
  /// Packets with this mark are given the node's own address as source on their way out.
  static let masqueradeMark = "0x4000"
  /// Clears the mark, or the VXLAN packet around a marked one would be masqueraded as well.
  static let masqueradeRule: String =
    "meta mark & \(masqueradeMark) != 0 meta mark set meta mark ^ \(masqueradeMark) masquerade"

  public var tableName: String
  /// All pods of the cluster, in CIDR notation: their source addresses are kept.
  public var podRange: String
  /// Those of the node that the rules are for.
  public var nodePodRange: String
  public var table: ServiceTable

  public init(
    tableName: String = "taffrail", podRange: String, nodePodRange: String, table: ServiceTable
  ) {
    self.tableName = tableName
    self.podRange = podRange
    self.nodePodRange = nodePodRange
    self.table = table
  }

  /// Replaces the table in one transaction: a packet sees the old rules or the new ones.
  public var text: String {
    "table ip \(tableName)\ndelete table ip \(tableName)\n" + content.text
  }

  /// The same where `old` is in force: clients stay with their endpoints.
  public func text(replacing old: Ruleset) -> String {
    let (new, old) = (content, old.content)
    var text = "flush table ip \(tableName)\n"
    for map in VerdictMap.allCases { text += "flush map ip \(tableName) \(map.rawValue)\n" }
    text += "flush set ip \(tableName) cluster-ips\n"
    for chain in old.chains.subtracting(new.chains).sorted() {
      text += "delete chain ip \(tableName) \(chain)\n"
    }
    for set in old.clients.subtracting(new.clients).sorted() {
      text += "delete set ip \(tableName) \(set)\n"
    }
    return text + new.text
  }

  /// What is done with packets to an address and port, or to a port of the node.
  enum VerdictMap: String, CaseIterable {
    case services
    case nodePorts = "node-ports"
    /// Clients have no endpoint, by the rules above.
    case refusedServices = "refused-services"
    case refusedNodePorts = "refused-node-ports"
    /// Only some clients are let in.
    case guarded

    var key: String {
      switch self {
      case .nodePorts, .refusedNodePorts: "inet_proto . inet_service"
      default: "ipv4_addr . inet_proto . inet_service"
      }
    }
  }

  private var content: Content {
    var content = Content(podRange: podRange, nodePodRange: nodePodRange)
    let clusterIPs = Set(table.ports.flatMap(\.clusterIPs)).sorted()
    for (index, port) in table.ports.enumerated() { content.add(port, as: "service-\(index)") }
    for (index, port) in table.ports.enumerated() {
      content.addOutside(port, as: "service-\(index)")
    }
    content.text = """
      table ip \(tableName) {
      \(VerdictMap.allCases.map(content.definition).joined(separator: "\n"))
        set cluster-ips {
          type ipv4_addr\(Content.elements(clusterIPs))
        }

        chain prerouting {
          type nat hook prerouting priority dstnat; policy accept;
          jump destinations
        }

        chain output {
          type nat hook output priority -100; policy accept;
          jump destinations
        }

        chain postrouting {
          type nat hook postrouting priority srcnat; policy accept;
          \(Self.masqueradeRule)
        }

        chain arriving {
          type filter hook prerouting priority dstnat - 10; policy accept;
          ct state new ip daddr . meta l4proto . th dport vmap @guarded
        }

        chain leaving {
          type filter hook output priority -110; policy accept;
          ct state new ip daddr . meta l4proto . th dport vmap @guarded
        }

        chain input {
          type filter hook input priority filter; policy accept;
          ct state new jump unanswered
        }

        chain forward {
          type filter hook forward priority filter; policy accept;
          ct state new jump unanswered
        }

        chain local {
          type filter hook output priority filter; policy accept;
          ct state new jump unanswered
        }

        chain unanswered {
          ip daddr . meta l4proto . th dport vmap @refused-services
          fib daddr type local meta l4proto . th dport vmap @refused-node-ports
          # What comes as far as this goes to a port that the service does not have.
          ip daddr @cluster-ips goto refuse
        }

        # A reset ends a connection at once; what ICMP says is not heard while it is being made.
        chain refuse {
          meta l4proto tcp reject with tcp reset
          reject
        }

        chain destinations {
          ip daddr . meta l4proto . th dport vmap @services
          fib daddr type local meta l4proto . th dport vmap @node-ports
        }
      \(content.text)}

      """
    return content
  }
}
