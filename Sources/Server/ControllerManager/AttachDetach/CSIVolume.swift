import Crypto
import Foundation
import JSONDocument
import KubernetesCore

/// A volume as its CSI driver identifies it. Several PersistentVolumes can refer to the same one.
struct CSIVolume: Sendable, Hashable, CustomStringConvertible {
  private static let prefix: String = "kubernetes.io/csi/"

  let driver: String
  let handle: String

  /// The name in a Node's `status.volumesAttached` and `status.volumesInUse`.
  var uniqueName: String { "\(Self.prefix)\(driver)^\(handle)" }
  var description: String { uniqueName }

  init(driver: String, handle: String) {
    self.driver = driver
    self.handle = handle
  }

  /// Fails unless the PersistentVolume has a CSI source.
  init?(_ volume: CoreV1.PersistentVolume) {
    let source = volume.spec.csi
    guard source.isPresent else { return nil }
    self.init(driver: source.driver, handle: source.volumeHandle)
  }

  /// Fails for the volumes of other plugins. A handle may contain `^`; a driver's name cannot.
  init?(uniqueName: String) {
    // Bytes, because a combining mark at the start of the handle would join the separator.
    guard uniqueName.utf8.starts(with: Self.prefix.utf8) else { return nil }
    let parts = uniqueName.utf8.dropFirst(Self.prefix.utf8.count)
      .split(separator: UInt8(ascii: "^"), maxSplits: 1)
    guard parts.count == 2 else { return nil }
    self.init(
      driver: String(decoding: parts[0], as: UTF8.self),
      handle: String(decoding: parts[1], as: UTF8.self))
  }

  /// Returns the name under which the node's kubelet looks up the VolumeAttachment.
  func attachmentName(on node: String) -> String {
    let digest = SHA256.hash(data: Array("\(handle)\(driver)\(node)".utf8))
    return "csi-" + digest.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
  }

  /// Returns the VolumeAttachment that attaches the volume through a PersistentVolume.
  func attachment(on node: String, through volume: CoreV1.PersistentVolume)
    -> StorageV1.VolumeAttachment
  {
    var attachment = StorageV1.VolumeAttachment()
    attachment.apiVersion = "storage.k8s.io/v1"
    attachment.kind = "VolumeAttachment"
    attachment.metadata.name = attachmentName(on: node)
    attachment.metadata.annotations[VolumeAnnotation.attachedVolume] = uniqueName
    if volume.isSingleNode { attachment.metadata.annotations[VolumeAnnotation.exclusive] = "true" }
    attachment.spec.attacher = driver
    attachment.spec.nodeName = node
    attachment.spec.source.persistentVolumeName = volume.metadata.name
    return attachment
  }
}

extension CoreV1.PersistentVolume {
  /// Whether none of the access modes allows more than one node.
  var isSingleNode: Bool {
    !spec.accessModes.contains { $0 == "ReadWriteMany" || $0 == "ReadOnlyMany" }
  }
}
