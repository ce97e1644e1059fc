import KubernetesCore
import NodeSettings

/// The share of a node that pods may request: capacity less reservations, hard eviction thresholds
/// and, for memory, huge pages.
struct NodeAllocatable: Sendable {
  /// Capacity less reservations, which the cgroup of all pods enforces.
  struct PodCapacity: Sendable, Hashable {
    var milliCPU: Int64
    /// Nil if no memory is reserved; the cgroup has no limit then.
    var memoryBytes: Int64?
  }

  let capacity: [String: Quantity]
  /// The Node's `status.allocatable`; never negative.
  let resources: [String: Quantity]
  let podCapacity: PodCapacity
  private let reserved: [String: Quantity]

  init(facts: MachineFacts, configuration: KubeletConfiguration) {
    let capacity = facts.resources(maximumPods: configuration.maximumPods)
      .compactMapValues { Quantity(parsing: $0) }
    let reserved = configuration.systemReserved.amounts.merging(
      configuration.kubeReserved.amounts, uniquingKeysWith: +)
    func unreserved(_ name: String) -> Quantity {
      max((capacity[name] ?? .zero) - (reserved[name] ?? .zero), .zero)
    }
    self.capacity = capacity
    resources = ResourceReservation(amounts: reserved).allocatable(
      of: capacity, thresholds: configuration.evictionThresholds,
      hugePageBytes: facts.hugePageBytes.values.reduce(0, +))
    self.reserved = reserved
    podCapacity = PodCapacity(
      milliCPU: unreserved("cpu").milliValue,
      memoryBytes: reserved["memory"]?.isZero == false ? unreserved("memory").value : nil)
  }

  /// Checks that the reservations leave something for pods.
  func validate() throws(KubeletSettingError) {
    for name in ResourceReservation.resources {
      guard let amount = reserved[name], !amount.isZero, resources[name]?.isZero == true else {
        continue
      }
      throw KubeletSettingError(
        "reserving \(amount) of the node's \(capacity[name] ?? .zero) \(name) leaves none for pods; "
          + "lower kube-reserved or system-reserved")
    }
  }
}
