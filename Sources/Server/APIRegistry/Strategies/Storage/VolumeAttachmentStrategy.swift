import Crypto
import Foundation
import JSONDocument
import Keyspace
import KubernetesCore

/// Allows one exclusive VolumeAttachment per volume.
///
/// The attach and detach controller marks the attachments of single-node volumes. Each holds a lock
/// key, which is written and removed in the attachment's own transactions. A create that timed out
/// can therefore not commit beside the one that followed it.
final class VolumeAttachmentStrategy: ResourceStrategy {
  let traits: ResourceTraits = [.requiresResourceVersion]
  let subresources: [String: Subresource] = [
    "status": .status(preserving: Subresource.userMetadataAndDeletion)
  ]

  /// Keeps the annotations that name the lock as they were created.
  func prepareForUpdate(
    _ new: inout JSONValue, old: JSONValue, subresource: String, _ info: ResourceInfo
  ) {
    for name in [VolumeAnnotation.attachedVolume, VolumeAnnotation.exclusive]
    where new.meta.annotation(name) != old.meta.annotation(name) {
      new.meta.annotations[name] = old.meta.annotation(name)
    }
  }

  func extend(_ plan: inout WritePlan, _ write: WriteRequest) throws(APIStatus) {
    guard write.old == nil, let key = Self.lockKey(of: plan.object) else { return }
    let name = plan.object.meta.name
    let state = write.registry.store.current()
    let lock = state.get(key)
    plan.compares.append(Compare(key: key, revision: lock?.modRevision ?? 0))
    plan.mutations.append(.put(key: key, value: Array(name.utf8), revisionOffset: nil))
    // A server of an earlier build removes an attachment without its lock.
    guard let holder = lock.map({ String(decoding: $0.value, as: UTF8.self) }), holder != name
    else { return }
    let holderKey = write.registry.key(write.info, namespace: nil, name: holder)
    guard state.get(holderKey) == nil else {
      throw .conflict(
        write.info.gvr, name: name,
        "the volume is attached exclusively through VolumeAttachment \(holder); "
          + "retry after it is detached")
    }
    plan.compares.append(Compare(key: holderKey, revision: 0))
  }

  func keysRemoved(with attachment: JSONValue, in registry: Registry) -> [Key] {
    guard let key = Self.lockKey(of: attachment),
      registry.store.current().get(key)?.value == Array(attachment.meta.name.utf8)
    else { return [] }
    return [key]
  }

  /// Returns the key whose value is the name of the volume's exclusive attachment.
  static func lockKey(of attachment: JSONValue) -> Key? {
    guard attachment.meta.annotation(VolumeAnnotation.exclusive) == "true",
      let volume = attachment.meta.annotation(VolumeAnnotation.attachedVolume)
    else { return nil }
    let digest = Array(SHA256.hash(data: Array(volume.utf8)))
    return Key("allocations/volumes/\(Base64URL.encode(digest))")
  }
}
