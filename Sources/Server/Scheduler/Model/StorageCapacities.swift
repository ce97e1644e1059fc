import JSONDocument
import KubernetesClient
import KubernetesCore

/// The free space that CSI drivers publish in CSIStorageCapacity objects.
struct StorageCapacities: Sendable {
  private struct Capacity {
    var className: String
    var nodes: LabelSelector
    /// The size of the largest volume that can be provisioned.
    var limit: Quantity
  }

  private var capacities: [ObjectKey: Capacity] = [:]
  /// The drivers with `spec.storageCapacity`.
  private var drivers: Set<String> = []

  mutating func setDriver(_ name: String, _ object: JSONValue?) {
    if object.flatMap({ StorageV1.CSIDriver($0).spec.storageCapacity }) == true {
      drivers.insert(name)
    } else {
      drivers.remove(name)
    }
  }

  mutating func setCapacity(_ key: ObjectKey, _ object: JSONValue?) {
    let limit = object?["maximumVolumeSize"] ?? object?["capacity"]
    capacities[key] = limit?.stringValue.flatMap { Quantity(parsing: $0) }.map { limit in
      Capacity(
        className: object?["storageClassName"]?.stringValue ?? "",
        nodes: LabelSelector(object: object?["nodeTopology"]), limit: limit)
    }
  }

  /// Returns selectors of the nodes with space for a claim; nil if its driver publishes none.
  func nodes(withSpaceFor claim: ClaimFacts, provisioner: String) -> NodeSelectorSet? {
    guard drivers.contains(provisioner) else { return nil }
    let (className, size) = (claim.className, claim.size)
    return NodeSelectorSet(
      capacities.values.filter { $0.className == className && $0.limit >= size }.map(\.nodes))
  }
}
