import KubernetesCore
import PodNetwork

/// The nftables ruleset of one node and IP family: Services in, commands for `nft -f -` out.
///
/// A verdict map leads from an address and port to a chain that selects an endpoint, so the number
/// of rules that a packet passes does not grow with the number of Services (KEP-3866).
struct Ruleset: Sendable {
  struct Settings: Sendable {
    /// The range of all pods in the cluster, whose source addresses are kept.
    var podRange: IPRange
    /// The range of this node's pods; nil if it is unknown.
    var nodePodRange: IPRange?
    /// Whether ports share chains where they can; see `PortRules`.
    var sharesChains: Bool = true

    var family: IPFamily { podRange.family }
  }

  /// Packets with this mark are given the node's own address as source on their way out.
  static let masqueradeMark = "0x4000"
  /// Random source ports keep concurrent connections from racing for the same one.
  private static let masquerade: String = "masquerade fully-random"
  /// Clears the mark, or the VXLAN packet around a marked one would be masqueraded as well.
  static let masqueradeRule: String =
    "meta mark & \(masqueradeMark) != 0 meta mark set meta mark ^ \(masqueradeMark) \(masquerade)"

  let tableName: String
  let settings: Settings
  private(set) var objects: RuleObjects = RuleObjects()
  private var services: [ObjectKey: [ServiceTable.Port]] = [:]
  private var checks: [ObjectKey: ServiceTable.HealthCheck] = [:]

  init(tableName: String = "taffrail", _ settings: Settings) {
    self.tableName = tableName
    self.settings = settings
  }

  private var table: String { "\(settings.family.nftName) \(tableName)" }

  var withoutSharedChains: Ruleset {
    var settings = settings
    settings.sharesChains = false
    var ruleset = Ruleset(tableName: tableName, settings)
    for (service, ports) in services { ruleset.set(ports, of: service) }
    for (service, check) in checks { ruleset.set(check, of: service) }
    return ruleset
  }

  mutating func set(_ ports: [ServiceTable.Port], of service: ObjectKey) {
    let old = services[service] ?? []
    guard ports != old else { return }
    services[service] = ports.isEmpty ? nil : ports
    let claims = [old, ports].map { $0.flatMap { PortRules($0, settings).claims } }
    objects.replace(claims[0], with: claims[1])
  }

  mutating func set(_ check: ServiceTable.HealthCheck?, of service: ObjectKey) {
    let claims = [checks[service], check].map {
      RecordedHealthChecks.claims(of: $0, family: settings.family)
    }
    checks[service] = check
    objects.replace(claims[0], with: claims[1])
  }

  /// Returns the commands for the changes since the last commands. They keep session affinity.
  mutating func takeUpdate() -> String { objects.takeCommands(table: table) }

  /// Returns the commands that replace the table, whatever it holds.
  mutating func takeReplacement() -> String {
    objects.assumeEmptyTable()
    return "table \(table)\ndelete table \(table)\n" + fixedRules + takeUpdate()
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

    func key(_ family: IPFamily) -> String {
      switch self {
      case .nodePorts, .refusedNodePorts: "inet_proto . inet_service"
      default: "\(family.nftAddressType) . inet_proto . inet_service"
      }
    }
  }

  private var fixedRules: String {
    let family = settings.family
    let (ip, address) = (family.nftName, family.nftAddressType)
    // IPv6 has no `route_localnet`, so a connection to a node port of ::1 would hang.
    let toNode = (family == .ipv6 ? "ip6 daddr != ::1 " : "") + "fib daddr type local"
    let maps = VerdictMap.allCases.map {
      "  map \($0.rawValue) { type \($0.key(family)) : verdict; }"
    }
    return """
      table \(table) {
      \(maps.joined(separator: "\n"))
        set cluster-ips { type \(address); }
        set hairpins { type \(address) . \(address); }
      \(DNSFailover.declarations(family))
      \(DNSFailover.exemptionDeclarations(settings))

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
          # The reply to a pod that reaches itself through a Service must pass the node.
          ct status dnat \(ip) saddr . \(ip) daddr @hairpins \(Self.masquerade)
        }

        chain arriving {
          type filter hook prerouting priority dstnat - 10; policy accept;
          ct state new \(DNSFailover.exemption(family))
          ct state new \(ip) daddr . meta l4proto . th dport vmap @guarded
        }

        chain leaving {
          type filter hook output priority -110; policy accept;
          ct state new \(DNSFailover.exemption(family))
          ct state new \(ip) daddr . meta l4proto . th dport vmap @guarded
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
          \(DNSFailover.exemption(family))
          \(ip) daddr . meta l4proto . th dport vmap @refused-services
          \(toNode) meta l4proto . th dport vmap @refused-node-ports
          # What comes as far as this goes to a port that the service does not have.
          \(ip) daddr @cluster-ips goto refuse
        }

        # A reset ends a connection at once; what ICMP says is not heard while it is being made.
        chain refuse {
          meta l4proto tcp reject with tcp reset
          reject
        }

        chain destinations {
          \(DNSFailover.exemption(family))
          \(ip) daddr . meta l4proto . th dport vmap @services
          \(toNode) meta l4proto . th dport vmap @node-ports
        }
      }

      """
  }
}
