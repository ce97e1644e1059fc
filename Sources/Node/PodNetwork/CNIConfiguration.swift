import Foundation
import KubernetesCore

/// The CNI plugin chain for the pods of one node.
///
/// Each pod gets its own veth pair (`ptp`) instead of a bridge port. Traffic between two pods of
/// a node is therefore routed, so Service replies pass connection tracking without br_netfilter.
public struct CNIConfiguration: Sendable, Hashable {
  /// Runs before `ptp`, which would otherwise wait up to two seconds for duplicate address
  /// detection. `tuning` cannot be the first plugin of a chain.
  private static let withoutDuplicateAddressDetection: String = """

        {"type": "loopback"},
        {"type": "tuning", "sysctl": {"net.ipv6.conf.default.accept_dad": "0"}},
    """

  /// The network name, under which the plugins record their allocations.
  public var name: String
  /// The directory in which `host-local` records allocated addresses.
  public var ipamDirectory: String
  /// The node's pod CIDRs.
  public var podRanges: IPRanges
  /// The MTU of pod interfaces, in bytes.
  public var mtu: Int

  /// Creates a configuration.
  public init(name: String, ipamDirectory: String, podRanges: IPRanges, mtu: Int) {
    self.name = name
    self.ipamDirectory = ipamDirectory
    self.podRanges = podRanges
    self.mtu = mtu
  }

  /// The contents of the conflist file.
  public var text: String {
    let ranges = podRanges.map { #"[{"subnet": "\#($0)"}]"# }
    let routes = podRanges.map {
      $0.family == .ipv4 ? #"{"dst": "0.0.0.0/0"}"# : #"{"dst": "::/0"}"#
    }
    return """
      {
        "cniVersion": "0.4.0",
        "name": \(ConfigurationFile.quoted(name)),
        "plugins": [\(podRanges[.ipv6] == nil ? "" : Self.withoutDuplicateAddressDetection)
          {
            "type": "ptp",
            "ipMasq": false,
            "mtu": \(mtu),
            "ipam": {
              "type": "host-local",
              "dataDir": \(ConfigurationFile.quoted(ipamDirectory)),
              "ranges": [\(ranges.joined(separator: ", "))],
              "routes": [\(routes.joined(separator: ", "))]
            }
          }
        ]
      }

      """
  }

  /// Replaces the conflist file in `directory` atomically. containerd watches the directory, and
  /// reports the network as not ready while it holds no such file.
  public func write(to directory: String) throws {
    try ConfigurationFile.write(text, to: Self.path(in: directory))
  }

  /// Removes a conflist file for another pod range, so that no new pod gets an address from it.
  public static func remove(from directory: String, unlessFor podRanges: IPRanges) {
    let text = try? String(contentsOfFile: path(in: directory), encoding: .utf8)
    if podRanges.contains(where: { text?.contains("\"\($0)\"") != true }) {
      unlink(path(in: directory))
    }
  }

  private static func path(in directory: String) -> String { "\(directory)/10-taffrail.conflist" }
}
