import JSONDocument
import KubernetesCore

/// A `local-path` volume on this node, with the claim that it was provisioned for.
///
/// Its directory is created once. The record of that is a condition of the claim, because it must
/// outlive the node's disk and its Node object.
struct LocalVolume: Sendable {
  let path: String
  private let volume: CoreV1.PersistentVolume
  private let claim: CoreV1.PersistentVolumeClaim

  /// Returns nil for any other volume, including a retained one that was bound to another claim.
  init?(volume: JSONValue, claim: JSONValue, volumesDirectory: String) {
    self.volume = CoreV1.PersistentVolume(volume)
    self.claim = CoreV1.PersistentVolumeClaim(claim)
    let name = self.volume.metadata.name
    path = "\(volumesDirectory)/\(name)"
    guard self.volume.spec.local.path == path, LocalPath.isVolumeName(name),
      name == "pvc-\(self.claim.metadata.uid)"
    else { return nil }
  }

  /// Whether the claim records that the directory was created.
  var isRecorded: Bool {
    claim.status.conditions.contains { $0.type == LocalPath.createdCondition }
  }

  /// Whether the volume cannot have held data yet, so that `pod` may get an empty directory.
  ///
  /// - Parameters:
  ///   - pod: The pod that is about to mount the volume.
  ///   - name: The pod's name for the volume.
  func isUnused(before pod: PodSpecification, as name: String) -> Bool {
    guard !isRecorded, !pod.hasMounted(name) else { return false }
    if volume.metadata.annotation(LocalPath.tracksCreationAnnotation) != nil { return true }
    // Earlier builds kept no record. Only the pod that a volume was provisioned for predates it.
    return pod.view.json.meta.creationText <= volume.json.meta.creationText
  }

  /// Returns the strategic merge patch of the claim's status that records the directory.
  func record(node: String, now: Timestamp) -> JSONValue {
    var condition = CoreV1.PersistentVolumeClaimCondition([:])
    condition.type = LocalPath.createdCondition
    condition.status = "True"
    condition.message = "The volume's data is in \(path) on node \(node)"
    condition.lastTransitionTime = now
    return [
      "metadata": ["uid": .string(claim.metadata.uid)], "status": ["conditions": [condition.json]],
    ]
  }
}

extension PodSpecification {
  /// Whether the pod's status shows that a container with this volume was ever created.
  func hasMounted(_ volume: String) -> Bool {
    allContainers.contains { container in
      hasRun(container.name)
        && CoreV1.Container(container.json).volumeMounts.contains { $0.name == volume }
    }
  }
}
