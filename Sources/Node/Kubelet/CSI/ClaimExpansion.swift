import KubernetesCore

/// The node's part in the expansion of a claim, and the claim's status at each stage. Pure.
struct ClaimExpansion: Sendable, Equatable {
  private static let resource: String = "storage"
  private static let exemption: String = "volume.kubernetes.io/node-expansion-not-required"
  private static let conditions: Set<String> = [
    "Resizing", "FileSystemResizePending", "ControllerResizeError", "NodeResizeError",
  ]

  var size: Quantity
  /// False if another node has completed the claim's status already.
  var updatesClaim: Bool

  /// Whether the decision needs the PersistentVolume: old resizers record no allocated size.
  static func needsVolume(_ claim: CoreV1.PersistentVolumeClaim) -> Bool {
    claim.status.allocatedResources[resource] == nil
      && claim.status.conditions.contains { $0.type == "FileSystemResizePending" }
  }

  static func capacity(of claim: CoreV1.PersistentVolumeClaim) -> Quantity {
    claim.status.capacity[resource] ?? .zero
  }

  /// Whether the resizer or a node is expected to change the claim's status soon.
  static func isUnderWay(_ claim: CoreV1.PersistentVolumeClaim) -> Bool {
    guard let status = claim.status.allocatedResourceStatuses[resource] else {
      return claim.spec.resources.requests[resource] ?? .zero > capacity(of: claim)
    }
    return !status.hasSuffix("Infeasible")
  }

  /// Returns the expansion that is due, if any.
  ///
  /// - Parameter nodeSize: The size that the volume is known to have on this node.
  static func due(
    _ claim: CoreV1.PersistentVolumeClaim, volume: CoreV1.PersistentVolume, nodeSize: Quantity
  ) -> ClaimExpansion? {
    let capacity = capacity(of: claim)
    switch claim.status.allocatedResourceStatuses[resource] {
    case "NodeResizePending", "NodeResizeInProgress":
      return claim.status.allocatedResources[resource].map {
        ClaimExpansion(size: $0, updatesClaim: true)
      }
    case nil:
      if needsVolume(claim), let size = volume.spec.capacity[resource], size > capacity {
        return ClaimExpansion(size: size, updatesClaim: true)
      }
      // Each node of a shared volume expands it.
      guard capacity > nodeSize, claim.spec.accessModes.contains("ReadWriteMany"),
        claim.metadata.annotation(exemption) == nil
      else { return nil }
      return ClaimExpansion(size: capacity, updatesClaim: false)
    default: return nil
    }
  }

  func begin(_ claim: inout CoreV1.PersistentVolumeClaim) {
    guard claim.status.allocatedResourceStatuses[Self.resource] != nil else { return }
    claim.status.allocatedResourceStatuses[Self.resource] = "NodeResizeInProgress"
  }

  func complete(_ claim: inout CoreV1.PersistentVolumeClaim) {
    claim.status.capacity[Self.resource] = size
    claim.status.allocatedResourceStatuses[Self.resource] = nil
    claim.status.conditions.removeAll { Self.conditions.contains($0.type) }
  }

  /// Records a final error. An infeasible expansion goes back to the resizer, as does one whose
  /// request the user has changed since.
  func fail(
    _ claim: inout CoreV1.PersistentVolumeClaim, message: String, isInfeasible: Bool, now: Timestamp
  ) {
    if isInfeasible || claim.spec.resources.requests[Self.resource] != size {
      claim.status.allocatedResourceStatuses[Self.resource] = "NodeResizeInfeasible"
    }
    var condition = CoreV1.PersistentVolumeClaimCondition()
    (condition.type, condition.status) = ("NodeResizeError", "True")
    condition.message = "failed to expand pvc with \(message)"
    let others = claim.status.conditions.filter { $0.type != condition.type }
    condition.lastTransitionTime =
      claim.status.conditions.first { $0.type == condition.type }?.lastTransitionTime ?? now
    claim.status.conditions = others + [condition]
  }
}
