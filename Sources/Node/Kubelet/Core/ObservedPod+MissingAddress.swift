import KubernetesCore

extension ObservedPod.Sandbox {
  private static let addressPatienceSeconds: Int64 = 60

  func lacksAddress(for pod: PodSpecification) -> Bool {
    addresses.isEmpty && !pod.view.usesHostNetwork
  }

  /// Marks a ready sandbox for replacement once the runtime has reported no address for a minute.
  /// A single report proves nothing, because the runtime may be starting.
  mutating func awaitAddress(for pod: PodSpecification, after previous: Self?, now: Timestamp) {
    guard lacksAddress(for: pod) else { return }
    let since = previous?.addressMissingSince ?? now
    addressMissingSince = since
    if since.adding(seconds: Self.addressPatienceSeconds) < now {
      mismatch = "it has no IP address"
    }
  }
}

extension ObservedPod {
  /// Returns the addresses that the pod can send from. The runtime may report none for a sandbox
  /// whose containers still run, and those must stay under their NetworkPolicies.
  func addressesInUse(by pod: PodSpecification) -> [String] {
    if let addresses = sandbox?.addresses, !addresses.isEmpty { return addresses }
    for container in containers where container.state == .running {
      let cached = sandboxes.first { $0.id == container.sandboxID }?.addresses ?? []
      if !cached.isEmpty { return cached }
      // A status that names another instance may have the addresses of an earlier sandbox.
      let reported = pod.status(of: container.name).map { CoreV1.ContainerStatus($0).containerID }
      if !pod.view.usesHostNetwork, reported?.hasSuffix("://\(container.id)") == true {
        return pod.view.status.podIPs.map(\.ip)
      }
    }
    return []
  }
}
