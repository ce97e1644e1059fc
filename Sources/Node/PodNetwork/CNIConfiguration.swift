import Foundation
import KubernetesCore

/// The CNI plugin chain for the pods of one node.
///
/// Each pod gets its own veth pair (`ptp`) instead of a bridge port. Traffic between two pods of
/// a node is therefore routed, so Service replies pass connection tracking without br_netfilter.
public struct CNIConfiguration: Sendable, Hashable {
  /// The network name, under which the plugins record their allocations.
  public var name: String
  /// The directory in which `host-local` records allocated addresses.
  public var ipamDirectory: String
  /// The node's pod CIDR.
  public var podRange: IPRange
  /// The MTU of pod interfaces, in bytes.
  public var mtu: Int

  /// Creates a configuration.
  public init(name: String, ipamDirectory: String, podRange: IPRange, mtu: Int) {
    self.name = name
    self.ipamDirectory = ipamDirectory
    self.podRange = podRange
    self.mtu = mtu
  }

  /// The contents of the conflist file.
  public var text: String {
    """
    {
      "cniVersion": "0.4.0",
      "name": \(ConfigurationFile.quoted(name)),
      "plugins": [
        {
          "type": "ptp",
          "ipMasq": false,
          "mtu": \(mtu),
          "ipam": {
            "type": "host-local",
            "dataDir": \(ConfigurationFile.quoted(ipamDirectory)),
            "ranges": [[{"subnet": "\(podRange)"}]],
            "routes": [{"dst": "0.0.0.0/0"}]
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
  public static func remove(from directory: String, unlessFor podRange: IPRange) {
    let text = try? String(contentsOfFile: path(in: directory), encoding: .utf8)
    if text?.contains("\"\(podRange)\"") != true { unlink(path(in: directory)) }
  }

  private static func path(in directory: String) -> String { "\(directory)/10-taffrail.conflist" }
}
