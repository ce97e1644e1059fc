import KubernetesCore

/// The addresses of a real host, which a sandbox must agree with to keep running.
struct SandboxAddresses: Sendable {
  /// On a sandbox: the node's address when the sandbox was created.
  static let annotation: String = "taffrail.dev/node-address"
  /// On a sandbox that was created while the built-in pod network was disabled.
  static let networkAnnotation: String = "taffrail.dev/external-network"

  /// The node's addresses, separated by a comma.
  var nodeAddress: String
  /// Nil if the built-in pod network is disabled.
  var podRanges: IPRanges?

  /// Returns why a sandbox must be recreated, or nil.
  ///
  /// - Parameters:
  ///   - addresses: The sandbox's IP addresses; none in the host's network.
  ///   - createdOn: The node's addresses when the sandbox was created; empty if unknown.
  ///   - hasExternalNetwork: Whether the sandbox has `networkAnnotation`.
  func mismatch(
    of pod: PodSpecification, addresses: [String], createdOn: String,
    hasExternalNetwork: Bool = false
  ) -> String? {
    if !pod.view.usesHostNetwork {
      if hasExternalNetwork != (podRanges == nil) {
        return "the built-in pod network was \(hasExternalNetwork ? "enabled" : "disabled")"
      }
      for own in addresses.compactMap({ IPAddress($0) }) {
        guard let range = podRanges?[own.family], !range.contains(own) else { continue }
        return "its address \(own) is outside the node's pod range \(range)"
      }
    }
    guard !createdOn.isEmpty, createdOn != nodeAddress,
      pod.view.usesHostNetwork || Self.readsHostAddress(pod)
    else { return nil }
    return "the node's address changed from \(createdOn) to \(nodeAddress)"
  }

  private static func readsHostAddress(_ pod: PodSpecification) -> Bool {
    pod.allContainers.contains { container in
      CoreV1.Container(container.json).env.contains {
        $0.valueFrom.fieldRef.fieldPath.hasPrefix("status.hostIP")
      }
    }
  }
}
