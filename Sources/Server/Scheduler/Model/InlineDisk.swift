import JSONDocument
import KubernetesCore

/// A network disk that a pod names directly, and that pods on one node may share only read-only.
struct InlineDisk: Sendable {
  /// The volume type and the fields that identify the disk.
  private var identity: [String]
  /// The Ceph monitors of an RBD image. Images are the same if they have a monitor in common.
  private var monitors: Set<String>?
  private var isShareable: Bool

  init?(_ volume: CoreV1.Volume) {
    if volume.gcePersistentDisk.isPresent {
      identity = ["gce", volume.gcePersistentDisk.pdName]
      isShareable = volume.gcePersistentDisk.readOnly ?? false
    } else if volume.awsElasticBlockStore.isPresent {
      identity = ["ebs", volume.awsElasticBlockStore.volumeID]
      isShareable = false
    } else if volume.iscsi.isPresent {
      identity = ["iscsi", volume.iscsi.iqn]
      isShareable = volume.iscsi.readOnly ?? false
    } else if volume.rbd.isPresent {
      identity = ["rbd", volume.rbd.pool, volume.rbd.image]
      monitors = Set(volume.rbd.monitors)
      isShareable = volume.rbd.readOnly ?? false
    } else {
      return nil
    }
  }

  func conflicts(with other: InlineDisk) -> Bool {
    identity == other.identity && !(isShareable && other.isShareable)
      && monitors?.isDisjoint(with: other.monitors ?? []) != true
  }
}
