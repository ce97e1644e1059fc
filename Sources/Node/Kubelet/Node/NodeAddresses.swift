import ClusterConfiguration
import JSONDocument
import KubernetesCore

/// Decides the addresses in the status of a Node and of its pods. Pure.
struct NodeAddresses: Sendable {
  /// Tells a cloud controller manager which of the machine's addresses the node uses.
  static let providedAnnotation: String = LoadBalancerMember.cloudAnnotation

  private let own: [String]
  private let external: [String]
  private let hostname: String
  private let usesCloudProvider: Bool

  init(_ configuration: KubeletConfiguration) {
    own = configuration.addresses
    external = configuration.externalAddresses
    hostname = configuration.nodeName
    usesCloudProvider = configuration.settings.network.externalCloudProvider
  }

  /// The value of `providedAnnotation`; nil without a cloud provider.
  var provided: String? { usesCloudProvider ? own.joined(separator: ",") : nil }

  /// Returns the Node's `status.addresses`. With a cloud provider, the kubelet only supplies the
  /// first ones, so that the node works until its controller runs.
  func status(old: [CoreV1.NodeAddress]) -> JSONValue {
    if usesCloudProvider, !old.isEmpty { return .array(old.map(\.json)) }
    let entries: [(String, String)] =
      own.map { ("InternalIP", $0) } + external.map { ("ExternalIP", $0) } + [
        ("Hostname", hostname)
      ]
    return .array(entries.map { ["type": .string($0), "address": .string($1)] })
  }

  /// Returns the `status.hostIPs` of pods. A cloud provider's are the first InternalIP, or else
  /// ExternalIP, and the first address of the other family.
  func hostAddresses(of node: CoreV1.Node?) -> [String] {
    guard usesCloudProvider, let reported = node?.status.addresses else { return own }
    let candidates = ["InternalIP", "ExternalIP"].flatMap { type in
      reported.filter { $0.type == type }.compactMap { IPAddress($0.address) }
    }
    return candidates.first.map { Self.onePerFamily(candidates, primary: $0.family) } ?? own
  }

  /// Returns the `status.podIPs` of a sandbox. Runtimes report any number in any order.
  func podAddresses(reported: [String]) -> [String] {
    let primary = own.first.flatMap { IPAddress($0) }?.family ?? .ipv4
    return Self.onePerFamily(reported.compactMap { IPAddress($0) }, primary: primary)
  }

  private static func onePerFamily(_ addresses: [IPAddress], primary: IPFamily) -> [String] {
    [addresses.first { $0.family == primary }, addresses.first { $0.family != primary }]
      .compactMap { $0?.description }
  }
}
