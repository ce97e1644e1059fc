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
