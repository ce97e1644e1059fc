import KubernetesCore
import PodNetwork

/// Fails closed when an isolated pod runs and its address in one family is unknown: the rules then
/// drop the traffic of every address that could be the pod's. Pure.
public struct UnknownAddressGuard: Sendable {
  /// The addresses in `range`, except `known`, whose new connections are dropped.
  struct Block: Sendable, Hashable {
    var range: IPRange
    var known: Set<IPAddress>
    var directions: Set<NetworkPolicy.Direction>

    var failure: ComponentFailure {
      ComponentFailure(
        cause: "the runtime reports no \(range.family) address for a pod that a NetworkPolicy "
          + "selects, so traffic of unknown addresses in \(range) is dropped",
        remedy: "check that the CNI plugin assigns \(range.family) addresses and that the runtime "
          + "reports them; cri-dockerd needs --ipv6-dual-stack for both families")
    }
  }

  private let nodeRanges: IPRanges?
  private let clusterRanges: IPRanges?

  /// - Parameter nodeRanges: Nil for a third-party CNI plugin, which may ignore the node's ranges.
  public init(nodeRanges: IPRanges?, clusterRanges: IPRanges?) {
    self.nodeRanges = nodeRanges
    self.clusterRanges = clusterRanges
  }

  /// Returns nil if no isolated pod can have an unknown address.
  ///
  /// - Parameter pods: The pods of this node.
  func block(_ family: IPFamily, policies: [NetworkPolicy], pods: [PolicyPod]) -> Block? {
    let exposed = pods.filter { pod in
      (pod.isRunning || !pod.addresses.isEmpty) && !pod.addresses.contains { $0.family == family }
    }
    let selecting = policies.filter { exposed.contains(where: $0.selects) }
    let directions = Set(selecting.flatMap(\.rules.keys))
    let addresses = pods.flatMap(\.addresses)
    guard !directions.isEmpty, let range = range(family, inUse: addresses) else { return nil }
    return Block(
      range: range, known: Set(addresses.filter { $0.family == family }), directions: directions)
  }

  /// Returns the range from which the node's pods get their addresses.
  private func range(_ family: IPFamily, inUse addresses: [IPAddress]) -> IPRange? {
    if let nodeRanges { return nodeRanges[family] }
    // The cluster's range includes the peers on other nodes. If the runtime reports this family for
    // another pod, that pod needs them, and the plugin has given the exposed one no such address.
    return addresses.contains { $0.family == family } ? nil : clusterRanges?[family]
  }
}
