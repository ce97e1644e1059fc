import JSONDocument

extension CoreV1.Pod {
  /// Whether the phase is `Succeeded` or `Failed`, after which the pod never runs again.
  public var isTerminal: Bool {
    let phase = status.phase
    return phase == "Succeeded" || phase == "Failed"
  }

  /// Whether the pod is neither terminal nor being deleted.
  public var isActive: Bool { !isTerminal && !metadata.isBeingDeleted }

  public var usesHostNetwork: Bool { spec.hostNetwork == true }

  /// `spec.terminationGracePeriodSeconds`, or its default.
  public var terminationGracePeriodSeconds: Int64 { spec.terminationGracePeriodSeconds ?? 30 }

  public var isReady: Bool { condition("Ready")?.status == "True" }

  public func condition(_ type: String) -> CoreV1.PodCondition? {
    Conditions.find(type, in: status.json).map { CoreV1.PodCondition($0) }
  }

  /// The time at which the pod became ready; nil if it is not ready.
  public var readySince: Timestamp? {
    guard let ready = condition("Ready"), ready.status == "True" else { return nil }
    return ready.lastTransitionTime
  }

  /// Returns whether the pod has been ready for at least `minReadySeconds`.
  public func isAvailable(minReadySeconds: Int64, now: Timestamp) -> Bool {
    if minReadySeconds == 0 { return isReady }
    guard let since = readySince else { return false }
    return since.adding(seconds: minReadySeconds) <= now
  }

  /// The highest restart count of a container.
  public var restarts: Int64 { status.containerStatuses.map { $0.restartCount ?? 0 }.max() ?? 0 }

  /// Returns the effective request for a resource, including the pod overhead.
  ///
  /// It is the sum over containers and sidecars, or the peak during initialization if higher.
  public func requests(_ resource: String) -> Quantity {
    let spec = spec
    var total = Quantity.zero
    for container in spec.containers { total += container.resources.requests[resource] ?? .zero }
    var sidecars = Quantity.zero
    var peak = Quantity.zero
    for container in spec.initContainers {
      let request = container.resources.requests[resource] ?? .zero
      peak = max(peak, sidecars + request)
      if container.restartPolicy == "Always" { sidecars += request }
    }
    total = max(total + sidecars, peak)
    if let overhead = spec.overhead[resource] { total += overhead }
    return total
  }
}
