import ClusterConfiguration
import KubernetesCore
import PortClaims

/// Derives the annotations in which a node reports its host's ports to the `loadbalancer`
/// controller. Pure.
struct HostPortReport: Sendable {
  /// A port stays in the report for this long after its process was last seen, so that a waiting
  /// Service cannot take it while the process or the host restarts.
  static let retention: Duration = .seconds(15)
  private static let maximumPorts: Int = 1_000

  private let sharedPorts: Set<String>
  private let systemPorts: [String]
  private var lastSeen: [String: ContinuousClock.Instant]?

  /// - Parameters:
  ///   - sharedPorts: Those on which the kubelet listens, but that a load balancer can have.
  ///   - systemPorts: Those that Taffrail is configured to use.
  init(sharedPorts: Set<String>, systemPorts: [String]) {
    self.sharedPorts = sharedPorts
    self.systemPorts = systemPorts
  }

  init(_ configuration: KubeletConfiguration) {
    let tcp = ([configuration.port] + configuration.serverPorts).map { "TCP/\($0)" }
    let tunnel = configuration.settings.network.customTunnelPort.map { ["UDP/\($0)"] } ?? []
    self.init(sharedPorts: configuration.sharedPorts, systemPorts: tcp + tunnel)
  }

  /// - Parameters:
  ///   - listening: The ports on which the host's processes listen now.
  ///   - node: Has the report of the kubelet's previous run.
  mutating func annotations(
    listening: [String], node: CoreV1.Node, now: ContinuousClock.Instant
  ) -> [String: String] {
    var seen = (lastSeen ?? [:]).filter { now - $0.value < Self.retention }
    if lastSeen == nil, let earlier = node.metadata.annotation(NodeAnnotation.listeningPorts) {
      for port in earlier.split(separator: ",") { seen[String(port)] = now }
    }
    for port in listening { seen[port] = now }
    lastSeen = seen
    // A controller of 0.6.0 learns of a custom tunnel port only from this list.
    let tunnel = systemPorts.filter { $0.hasPrefix("UDP/") }
    let ports = tunnel + Set(seen.keys).subtracting(sharedPorts).subtracting(tunnel).sorted()
    return [
      NodeAnnotation.listeningPorts: ports.prefix(Self.maximumPorts).joined(separator: ","),
      SystemPorts.annotation: systemPorts.joined(separator: ","),
    ]
  }
}
