import KubernetesCore

/// Closes a node's DNS server to machines outside the cluster while the built-in pod network, whose
/// rules do that otherwise, is disabled.
public struct DNSGuard: Sendable {
  /// The name of the nftables table.
  public static let table: String = "taffrail-dns"

  private let address: IPAddress

  /// - Parameter address: The address on which the server listens.
  public init(address: IPAddress) { self.address = address }

  private var family: String { address.isIPv6 ? "ip6" : "ip" }

  /// The command that deletes the table if it exists.
  public var removal: Command {
    let table = "table \(family) \(Self.table)"
    return Command(["nft", "-f", "-"], input: "\(table)\ndelete \(table)\n")
  }

  /// Returns the command that replaces the table.
  ///
  /// Only the interface that has the address is filtered. Queries through the devices of a network
  /// plugin pass, whatever addresses it gives to pods.
  public func command(podRange: IPRange, nodes: [IPAddress]) -> Command {
    let hosts = Set(nodes.filter { $0.family == address.family } + [address]).sorted()
    var command = removal
    command.input += """
      table \(family) \(Self.table) {
        chain input {
          type filter hook input priority filter;
          \(family) daddr \(address) meta l4proto { tcp, udp } th dport 53 iif != "lo" \
      fib daddr . iif type local \(family) saddr != \(podRange) \
      \(family) saddr != { \(hosts.map(\.description).joined(separator: ", ")) } drop
        }
      }

      """
    return command
  }
}
