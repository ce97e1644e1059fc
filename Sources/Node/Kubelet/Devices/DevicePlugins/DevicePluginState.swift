import KubernetesCore

/// The resources that belong to device plugins, the state of each plugin, and the ledger. Pure.
struct DevicePluginState: Sendable {
  enum Presence: Sendable, Hashable {
    /// Not registered, or registered without a device list so far.
    case absent(since: ContinuousClock.Instant)
    case present
    /// Absent for longer than `gracePeriod`.
    case expired
  }

  /// How long an absent plugin's devices stay in the capacity, and new pods wait for it.
  static let gracePeriod: Duration = .seconds(300)

  var ledger: DeviceLedger
  /// By resource name.
  private(set) var presence: [String: Presence] = [:]
  private var hasAdoptedNode: Bool = false

  init(ledger: DeviceLedger = DeviceLedger(), now: ContinuousClock.Instant) {
    self.ledger = ledger
    for assignment in ledger.assignments.values.joined() {
      presence[assignment.request.resource] = .absent(since: now)
    }
  }

  /// Takes over the resources that an earlier kubelet run reported. Only the first Node counts:
  /// later ones show this run's own reports, with a delay.
  mutating func adopt(_ node: CoreV1.Node, now: ContinuousClock.Instant) {
    guard !hasAdoptedNode, !node.metadata.uid.isEmpty else { return }
    hasAdoptedNode = true
    for resource in DeviceCapacity.resources(of: node) where presence[resource] == nil {
      presence[resource] = .absent(since: now)
    }
  }

  mutating func listed(_ devices: [DeviceLedger.Device], of resource: String) {
    presence[resource] = .present
    ledger.setDevices(devices, of: resource)
  }

  /// Marks a resource's devices unhealthy until its plugin lists them.
  mutating func markAbsent(_ resource: String, now: ContinuousClock.Instant) {
    presence[resource] = .absent(since: now)
    let devices = ledger.devices(of: resource).map {
      DeviceLedger.Device(id: $0.id, isHealthy: false, numaNodes: $0.numaNodes)
    }
    ledger.setDevices(devices, of: resource)
  }

  /// Drops the devices of plugins that stay away. A resource is forgotten once the Node offers none
  /// of it and no pod needs it: such a pod would otherwise start without its devices.
  mutating func expire(now: ContinuousClock.Instant, node: CoreV1.Node?, needed: Set<String>) {
    for (resource, state) in presence {
      if case .absent(let since) = state, now - since >= Self.gracePeriod {
        presence[resource] = .expired
        ledger.setDevices([], of: resource)
      } else if state == .expired, !needed.contains(resource),
        node?.status.capacity[resource]?.isZero == true
      {
        presence[resource] = nil
      }
    }
  }

  var capacity: DeviceCapacity {
    var capacity = DeviceCapacity()
    for resource in presence.keys {
      let devices = ledger.devices(of: resource)
      capacity.counts[resource] = .init(
        capacity: devices.count, allocatable: devices.count(where: \.isHealthy))
    }
    return capacity
  }

  /// Returns the Node with the device counts that admission checks. A resource whose plugin is
  /// expected back has no limit, so that its pods wait instead of failing.
  func admissionView(of node: CoreV1.Node) -> CoreV1.Node {
    var node = node
    for (resource, state) in presence {
      if case .absent = state {
        node.status.allocatable[resource] = nil
      } else {
        node.status.allocatable[resource] = Quantity(Int64(ledger.usableCount(of: resource)))
      }
    }
    return node
  }

  /// Returns `allocatedResourcesStatus` by container name.
  func health(of uid: String) -> [String: [CoreV1.ResourceStatus]] {
    var result: [String: [CoreV1.ResourceStatus]] = [:]
    let assignments = (ledger.assignments[uid] ?? []).filter { $0.grant != nil }
    for assignment in assignments.sorted(by: { $0.request.resource < $1.request.resource }) {
      let resource = assignment.request.resource
      var status = CoreV1.ResourceStatus()
      status.name = resource
      status.resources = assignment.ids.sorted().map { id in
        var health = CoreV1.ResourceHealth()
        health.resourceID = id
        health.health =
          presence[resource] != .present
          ? "Unknown" : ledger.device(id, of: resource)?.isHealthy == true ? "Healthy" : "Unhealthy"
        return health
      }
      result[assignment.request.container, default: []].append(status)
    }
    return result
  }
}
