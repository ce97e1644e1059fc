import JSONDocument
import KubernetesClient
import KubernetesCore

/// Maps between CSI volumes and the cached objects that concern them, through indexes.
struct AttachmentInformers: Sendable {
  /// PersistentVolumes, VolumeAttachments and Nodes by the unique names of their volumes.
  private static let byVolume: String = "csi-volume"
  private static let byDriver: String = "csi-driver"
  private static let byPersistentVolume: String = "persistent-volume"

  private let pods: Informer
  private let nodes: Informer
  private let claims: Informer
  private let volumes: Informer
  private let drivers: Informer
  private let attachments: Informer

  init(_ informers: SharedInformers) {
    pods = informers.informer(.pods)
    nodes = informers.informer(.nodes)
    claims = informers.informer(.persistentVolumeClaims)
    volumes = informers.informer(.persistentVolumes)
    drivers = informers.informer(.csiDrivers)
    attachments = informers.informer(.volumeAttachments)
    pods.addIndex(SharedIndex.claim, SharedIndex.claims)
    pods.addIndex(SharedIndex.node, StandardIndex.nodeName)
    nodes.addIndex(Self.byVolume) { CoreV1.Node($0).status.volumesAttached.map(\.name) }
    volumes.addIndex(Self.byVolume) { Self.volumes(ofPersistentVolume: $0).map(\.uniqueName) }
    volumes.addIndex(Self.byDriver) { Self.volumes(ofPersistentVolume: $0).map(\.driver) }
    attachments.addIndex(SharedIndex.node, StandardIndex.nodeName)
    attachments.addIndex(Self.byVolume) { Self.annotatedVolume($0).map { [$0.uniqueName] } ?? [] }
    attachments.addIndex(Self.byPersistentVolume) { attachment in
      guard Self.annotatedVolume(attachment) == nil else { return [] }
      return [StorageV1.VolumeAttachment(attachment).spec.source.persistentVolumeName]
    }
  }

  // MARK: From a volume to its objects

  func planner(for volume: CSIVolume, memory: AttachmentMemory, now: Int64) -> AttachmentPlanner {
    let name = volume.uniqueName
    let sources = volumes.list(index: Self.byVolume, value: name).map(CoreV1.PersistentVolume.init)
    let isRequired = Self.requiresAttach(drivers.get(name: volume.driver))
    let consumers = isRequired ? sources.flatMap(consumers) : []
    let found =
      attachments.list(index: Self.byVolume, value: name)
      + sources.flatMap {
        attachments.list(index: Self.byPersistentVolume, value: $0.metadata.name)
      }
    let existing = found.map(StorageV1.VolumeAttachment.init)
    let names = Set(consumers.map(\.node) + existing.map(\.spec.nodeName))
    var involved: [String: CoreV1.Node] = [:]
    for node in nodes.list(index: Self.byVolume, value: name)
      + names.compactMap({ nodes.get(name: $0) })
    {
      involved[node.meta.name] = CoreV1.Node(node)
    }
    return AttachmentPlanner(
      volume: volume, persistentVolumes: sources, consumers: consumers, attachments: existing,
      nodes: involved, memory: memory, now: now)
  }

  private func consumers(of volume: CoreV1.PersistentVolume) -> [VolumeConsumer] {
    guard let key = VolumeFacts(volume.json).claimKey, let claim = claims[key] else { return [] }
    return VolumeConsumer.all(
      of: volume, claim: CoreV1.PersistentVolumeClaim(claim),
      pods: pods.list(index: SharedIndex.claim, value: key.description).map(CoreV1.Pod.init))
  }

  /// A driver without a CSIDriver object requires attachments.
  private static func requiresAttach(_ driver: JSONValue?) -> Bool {
    driver.flatMap { StorageV1.CSIDriver($0).spec.attachRequired } ?? true
  }

  // MARK: From an event to its volumes

  /// Queues the volumes whose plans an event can change.
  func feed(_ queue: WorkQueue<CSIVolume>) {
    @Sendable func add(_ found: [CSIVolume], _ delta: InformerDelta, isCause: Bool = true) {
      for volume in found {
        if isCause {
          queue.add(volume, cause: delta.revision)
        } else {
          queue.wake(volume, by: delta.revision)
        }
      }
    }
    pods.addHandler { delta in
      let (old, new) = (delta.old.flatMap(Self.consumingUID), delta.new.flatMap(Self.consumingUID))
      if old != new { add(delta.versions.flatMap(volumes(ofPod:)), delta) }
    }
    claims.addHandler { add($0.versions.flatMap(volumes(ofClaim:)), $0) }
    volumes.addHandler {
      add(
        $0.versions.flatMap(Self.volumes(ofPersistentVolume:)), $0, isCause: $0.changesDesiredState)
    }
    drivers.addHandler { delta in
      guard Self.requiresAttach(delta.old) != Self.requiresAttach(delta.new) else { return }
      let sources = volumes.list(index: Self.byDriver, value: delta.key.name)
      add(sources.flatMap(Self.volumes(ofPersistentVolume:)), delta)
    }
    attachments.addHandler { delta in
      let (old, new) = (delta.old.map(Self.isAttached), delta.new.map(Self.isAttached))
      // Creations and requests for deletion are this controller's own writes.
      add(delta.versions.flatMap(volumes(ofAttachment:)), delta, isCause: old != nil && old != new)
    }
    nodes.addHandler { delta in
      let (old, new) = (CoreV1.Node(delta.old ?? .null), CoreV1.Node(delta.new ?? .null))
      let unmounted = Set(old.status.volumesInUse).subtracting(new.status.volumesInUse)
      add(unmounted.compactMap(CSIVolume.init(uniqueName:)), delta)
      let reported = Set(old.status.volumesAttached.map(\.name))
        .symmetricDifference(new.status.volumesAttached.map(\.name))
      add(reported.compactMap(CSIVolume.init(uniqueName:)), delta, isCause: false)
      let isReplaced = old.metadata.uid != new.metadata.uid
      if isReplaced || old.isReady != new.isReady || old.isOutOfService != new.isOutOfService {
        let existing = attachments.list(index: SharedIndex.node, value: delta.key.name)
        add(existing.flatMap(volumes(ofAttachment:)), delta)
      }
      guard isReplaced else { return }
      add(pods.list(index: SharedIndex.node, value: delta.key.name).flatMap(volumes(ofPod:)), delta)
    }
  }

  private static func consumingUID(_ pod: JSONValue) -> String? {
    VolumeConsumer.needsVolumes(CoreV1.Pod(pod)) ? pod.meta.uid : nil
  }

  private static func isAttached(_ attachment: JSONValue) -> Bool {
    StorageV1.VolumeAttachment(attachment).status.attached == true
  }

  private func volumes(ofPod pod: JSONValue) -> [CSIVolume] {
    StorageProtection.claims(of: pod)
      .compactMap { claims.get(namespace: pod.meta.namespace, name: $0) }
      .flatMap(volumes(ofClaim:))
  }

  private func volumes(ofClaim claim: JSONValue) -> [CSIVolume] {
    volumes(named: CoreV1.PersistentVolumeClaim(claim).spec.volumeName)
  }

  private func volumes(ofAttachment attachment: JSONValue) -> [CSIVolume] {
    Self.annotatedVolume(attachment).map { [$0] }
      ?? volumes(named: StorageV1.VolumeAttachment(attachment).spec.source.persistentVolumeName)
  }

  private func volumes(named name: String) -> [CSIVolume] {
    volumes.get(name: name).map(Self.volumes(ofPersistentVolume:)) ?? []
  }

  private static func volumes(ofPersistentVolume volume: JSONValue) -> [CSIVolume] {
    CSIVolume(CoreV1.PersistentVolume(volume)).map { [$0] } ?? []
  }

  /// The annotation outlives the PersistentVolume.
  private static func annotatedVolume(_ attachment: JSONValue) -> CSIVolume? {
    attachment.meta.annotation(VolumeAnnotation.attachedVolume).flatMap(CSIVolume.init(uniqueName:))
  }
}

extension InformerDelta {
  /// The old and the new object. After a relist they can be different objects of one name.
  fileprivate var versions: [JSONValue] { [old, new].compactMap { $0 } }
}
