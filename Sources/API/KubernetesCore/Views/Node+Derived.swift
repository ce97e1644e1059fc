extension CoreV1.Node {
  /// The Ready condition; nil until the kubelet has reported one.
  public var readyCondition: CoreV1.NodeCondition? {
    status.conditions.first { $0.type == "Ready" }
  }

  public var isReady: Bool { readyCondition?.status == "True" }

  /// Returns why the node cannot run pods, or nil if it is Ready.
  ///
  /// - Parameter reportedSince: Seconds since 1970. An older heartbeat is from an earlier run of
  ///   the kubelet and does not count.
  public func notReadyReason(reportedSince: Int64? = nil) -> String? {
    guard isPresent else { return "the kubelet has not registered the node" }
    guard let ready = readyCondition else {
      return "the kubelet has not reported the node's status"
    }
    if let reportedSince, ready.lastHeartbeatTime?.seconds ?? 0 < reportedSince {
      return "the kubelet has not reported since the cluster started"
    }
    guard !isReady else { return nil }
    return ready.message.isEmpty ? "the node is not Ready" : ready.message
  }
}
