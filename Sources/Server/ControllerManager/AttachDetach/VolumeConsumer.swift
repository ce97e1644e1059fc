import JSONDocument
import KubernetesCore

/// A pod that needs a PersistentVolume on its node.
struct VolumeConsumer: Sendable {
  let pod: CoreV1.Pod
  let volume: CoreV1.PersistentVolume

  var node: String { pod.spec.nodeName }

  /// Returns the consumers among the pods that name the claim; none unless it is bound to `volume`.
  static func all(
    of volume: CoreV1.PersistentVolume, claim: CoreV1.PersistentVolumeClaim, pods: [CoreV1.Pod]
  ) -> [VolumeConsumer] {
    guard claim.status.phase == "Bound", claim.spec.volumeName == volume.metadata.name,
      volume.spec.claimRef.uid == claim.metadata.uid
    else { return [] }
    return pods.filter { needsVolumes($0) && StorageProtection.uses($0, claim: claim.json) }
      .map { VolumeConsumer(pod: $0, volume: volume) }
  }

  /// Whether the pod is bound to a node and has not terminated.
  static func needsVolumes(_ pod: CoreV1.Pod) -> Bool {
    guard !pod.spec.nodeName.isEmpty, !pod.isTerminal else { return false }
    guard pod.metadata.isBeingDeleted else { return true }
    let status = pod.status
    let containers =
      status.initContainerStatuses + status.containerStatuses + status.ephemeralContainerStatuses
    return containers.contains { !$0.state.terminated.isPresent && !$0.state.waiting.isPresent }
  }

  /// Orders by the pod's age, so that the oldest pod gets a contested volume.
  static func isOlder(_ left: Self, _ right: Self) -> Bool {
    (left.pod.metadata.creationText, left.pod.json.key)
      < (right.pod.metadata.creationText, right.pod.json.key)
  }
}
