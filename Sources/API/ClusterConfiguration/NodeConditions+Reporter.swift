import KubernetesCore

extension [CoreV1.NodeCondition] {
  /// How often a server renews the condition that it sets for a host whose kubelet is silent.
  public static var renewalSeconds: Int64 { 60 }

  /// Leaves out the last reports of a kubelet that has gone silent, unless they are renewed.
  public func withLiveReporter(at time: Timestamp) -> [CoreV1.NodeCondition] {
    guard let ready = first(where: { $0.type == "Ready" }), ready.status == "Unknown" else {
      return self
    }
    let since = Swift.max(
      ready.lastTransitionTime?.seconds ?? 0, time.seconds - 2 * Self.renewalSeconds)
    return filter { $0.type == "Ready" || $0.lastHeartbeatTime?.seconds ?? 0 >= since }
  }
}
