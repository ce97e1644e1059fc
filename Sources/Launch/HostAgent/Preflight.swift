import ClusterConfiguration
import ContainerRuntime
import HostEnrollment
import PodNetwork
import Supervision

/// The checks that `init` and `join` run before they change anything.
enum Preflight {
  /// - Throws: An error that lists everything that would keep a new host from running.
  static func check(
    _ host: HostConfiguration, isServer: Bool, starts: Bool, network: NetworkRequirements,
    home: TaffrailHome
  ) async throws {
    try HostDirectory.checkAvailable(home)
    var errors = portConflicts(host, isServer: isServer)
    if let error = missingPrerequisites(host, network: network) { errors.append(error) }
    if host.runsNode { errors += KernelPreflight().errors(network: network) }
    if host.runsNode,
      let other = NodeRuntime.host(node: host.name, home: home.path).advertisedRoot?.otherKubelet()
    {
      errors.append("\(other). To run no pods on this host, use --no-node")
    }
    do {
      try await host.externalRuntime()?
        .checkAvailable(usesBuiltInNetwork: network.usesBuiltInNetwork)
    } catch { errors.append("\(error)") }
    if starts, let error = SystemService(home: home).unavailability { errors.append(error) }
    guard errors.isEmpty else { throw OperationError(errors.joined(separator: "\n")) }
  }

  /// Describes what the host lacks to run a node; nil if nothing, or if it runs none.
  static func missingPrerequisites(_ host: HostConfiguration, network: NetworkRequirements)
    -> String?
  {
    guard host.runsNode else { return nil }
    let missing =
      NodeRequirements.missing(
        runsContainerd: host.node.containerRuntimeEndpoint == nil, plugins: plugins(for: network))
      + (network.usesWireGuard ? NodeRequirements.missingForWireGuard() : [])
    guard !missing.isEmpty else { return nil }
    return "this host \(NodeRequirements.advice(missing))\nTo run no pods on it, use --no-node."
  }

  /// Returns the CNI plugins that the host must have. An add-on installs its own.
  static func plugins(for network: NetworkRequirements) -> [String] {
    guard network.usesBuiltInNetwork else { return [] }
    return CNIPlugins.names + (network.families.contains(.ipv6) ? ["tuning"] : [])
  }

  private static func portConflicts(_ host: HostConfiguration, isServer: Bool) -> [String] {
    var listeners = [("--proxy-port", host.proxyAddress)]
    if isServer {
      listeners.append(("--api-port", HostPort(host: host.address, port: host.ports.api)))
      listeners.append(("--peer-port", HostPort(host: host.address, port: host.ports.peer)))
    }
    if host.runsNode {
      listeners.append(("--kubelet-port", HostPort(host: host.address, port: host.ports.kubelet)))
    }
    return listeners.enumerated().compactMap { index, listener in
      let (flag, address) = listener
      if let earlier = listeners[..<index].first(where: { $0.1 == address }) {
        return "\(earlier.0) and \(flag) are both \(address.port); use different ports"
      }
      return PortCheck.holder(of: address).map {
        "\(address) is in use by \($0); stop it, or choose another port with \(flag)"
      }
    }
  }
}
