import KubernetesCore

/// The addresses of a real host, which a sandbox must agree with to keep running.
struct SandboxAddresses: Sendable {
  /// On a sandbox: the node's address when the sandbox was created.
  static let annotation: String = "taffrail.dev/node-address"

  var nodeAddress: String
  var podRange: IPRange

  /// Returns why a sandbox must be recreated, or nil.
  ///
  /// - Parameters:
  ///   - address: The sandbox's IP address; empty in the host's network.
  ///   - createdOn: The node's address when the sandbox was created; empty if unknown.
  func mismatch(of pod: PodSpecification, address: String, createdOn: String) -> String? {
    if !pod.view.usesHostNetwork, let own = IPAddress(ipv4: address), !podRange.contains(own) {
      return "its address \(own) is outside the node's pod range \(podRange)"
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
