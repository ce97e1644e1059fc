import KubernetesCore
import PodNetwork

/// Finds the second address of a dual-stack sandbox whose runtime reports only one, as cri-dockerd
/// does without `--ipv6-dual-stack`.
struct UnreportedAddresses: Sendable {
  /// The pod ranges of the cluster.
  var ranges: IPRanges?
  var readRoutes: @Sendable () -> PodRoutes = { PodRoutes.read() }

  /// Whether a sandbox has an address in only one of the cluster's two families.
  func lacksFamily(_ addresses: [String]) -> Bool {
    addresses.count == 1 && ranges?.families.count == 2
  }

  /// Returns the reported addresses, and the missing one if the kernel's routes reveal it.
  ///
  /// - Parameter podIP: The pod's `status.podIP`. It stays first, so that the probes of a running
  ///   pod keep their target. Otherwise the cluster's primary family is first.
  func completing(_ reported: [String], podIP: String = "") -> [String] {
    guard lacksFamily(reported), let ranges, let known = IPAddress(reported[0]),
      let found = readRoutes().counterpart(of: known, within: ranges)
    else { return reported }
    let isFirst = found.family == ranges.families.first && known != IPAddress(podIP)
    return isFirst ? [found.description] + reported : reported + [found.description]
  }
}
