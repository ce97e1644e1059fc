import KubernetesCore
import PluginProtocols

/// A pod's CSI volume, inline or persistent, and the arguments of its calls. Pure.
struct CSIVolume: Sendable {
  typealias Capabilities = Set<CSI_NodeServiceCapability.RPC.TypeEnum>

  let pod: CoreV1.Pod
  let record: CSIRecord
  /// Absent for an inline volume.
  let claim: CoreV1.PersistentVolumeClaim
  let persistentVolume: CoreV1.PersistentVolume
  let isReadOnly: Bool
  private let inline: CoreV1.CSIVolumeSource

  init(_ request: VolumeRequest) {
    let (pod, source) = (request.pod.view, request.persistentVolume.spec.csi)
    self.pod = pod
    claim = request.claim
    persistentVolume = request.persistentVolume
    inline = request.volume.csi
    if inline.isPresent {
      let handle = "csi-" + CSIVolumeID.digest(pod.metadata.uid + request.volume.name)
      record = CSIRecord(
        volume: CSIVolumeID(driver: inline.driver, handle: handle), name: request.volume.name,
        isInline: true)
      isReadOnly = inline.readOnly == true
      return
    }
    record = CSIRecord(
      volume: CSIVolumeID(driver: source.driver, handle: source.volumeHandle),
      name: persistentVolume.metadata.name, isBlock: persistentVolume.spec.volumeMode == "Block")
    // Volumes of one pod that name the same claim share a target.
    let uses = request.pod.usedVolumes.map(\.persistentVolumeClaim).filter {
      $0.claimName == request.claim.metadata.name
    }
    isReadOnly =
      source.readOnly == true
      || (request.volume.persistentVolumeClaim.readOnly == true
        && uses.allSatisfy { $0.readOnly == true })
  }

  var id: CSIVolumeID { record.volume }
  var target: CSITarget { CSITarget(pod: pod.metadata.uid, name: record.name) }
  var isExclusive: Bool { persistentVolume.spec.accessModes.contains("ReadWriteOncePod") }

  var attributes: [String: String] {
    (record.isInline ? inline.volumeAttributes : persistentVolume.spec.csi.volumeAttributes)
      .dictionary
  }

  var publishSecret: CoreV1.SecretReference {
    guard inline.nodePublishSecretRef.isPresent else {
      return persistentVolume.spec.csi.nodePublishSecretRef
    }
    var reference = CoreV1.SecretReference()
    reference.name = inline.nodePublishSecretRef.name
    reference.namespace = pod.metadata.namespace
    return reference
  }

  /// The volume context that `podInfoOnMount` adds.
  var podInformation: [String: String] {
    [
      "csi.storage.k8s.io/pod.name": pod.metadata.name,
      "csi.storage.k8s.io/pod.namespace": pod.metadata.namespace,
      "csi.storage.k8s.io/pod.uid": pod.metadata.uid,
      "csi.storage.k8s.io/serviceAccount.name": pod.spec.serviceAccountName,
      "csi.storage.k8s.io/ephemeral": "\(record.isInline)",
    ]
  }

  private var fsType: String { record.isInline ? inline.fsType : persistentVolume.spec.csi.fsType }

  /// Rejects a volume whose lifecycle mode the driver does not declare.
  ///
  /// - Parameter driver: Absent if there is no CSIDriver.
  func checkLifecycleMode(_ driver: StorageV1.CSIDriverSpec) throws(PodError) {
    let mode = record.isInline ? "Ephemeral" : "Persistent"
    let modes = driver.volumeLifecycleModes.isEmpty ? ["Persistent"] : driver.volumeLifecycleModes
    if modes.contains(mode) { return }
    let cause = driver.isPresent ? "only supports \(modes)" : "no CSIDriver object"
    throw PodError(
      "FailedMount", "volume mode \"\(mode)\" not supported by driver \(id.driver) (\(cause))")
  }

  func needsAttachment(_ driver: StorageV1.CSIDriverSpec) -> Bool {
    !record.isInline && driver.attachRequired != false
  }

  func capability(_ capabilities: Capabilities) -> CSI_VolumeCapability {
    var capability = CSI_VolumeCapability()
    let distinguishesWriters = capabilities.contains(.singleNodeMultiWriter)
    capability.accessMode.mode =
      switch persistentVolume.spec.accessModes.first {
      case "ReadOnlyMany": .multiNodeReaderOnly
      case "ReadWriteMany": .multiNodeMultiWriter
      case "ReadWriteOncePod": distinguishesWriters ? .singleNodeSingleWriter : .singleNodeWriter
      default: distinguishesWriters ? .singleNodeMultiWriter : .singleNodeWriter
      }
    guard !record.isBlock else {
      capability.block = CSI_VolumeCapability.BlockVolume()
      return capability
    }
    capability.mount.fsType = fsType
    capability.mount.mountFlags = persistentVolume.spec.mountOptions
    if capabilities.contains(.volumeMountGroup), let group = pod.spec.securityContext.fsGroup {
      capability.mount.volumeMountGroup = String(group)
    }
    return capability
  }

  /// Returns the ownership that the kubelet applies after a publish, if any.
  func ownership(_ driver: StorageV1.CSIDriverSpec, _ capabilities: Capabilities)
    -> VolumeOwnership?
  {
    guard !record.isBlock, !isReadOnly, !capabilities.contains(.volumeMountGroup),
      driver.fsGroupPolicy != "None"
    else { return nil }
    let isSingleNode =
      record.isInline || isExclusive || persistentVolume.spec.accessModes.contains("ReadWriteOnce")
    guard driver.fsGroupPolicy == "File" || (!fsType.isEmpty && isSingleNode) else { return nil }
    return VolumeOwnership(pod)
  }

  /// Returns the event for a set-up that fails or waits at a step, with upstream's wording.
  func event(_ step: CSIVolumeState.Step, _ cause: String) -> PodError {
    let operation =
      switch (step == .stage, record.isBlock) {
      case (true, false): "MountVolume.MountDevice"
      case (true, true): "MapVolume.SetUpDevice"
      case (false, false): "MountVolume.SetUp"
      case (false, true): "MapVolume.MapPodDevice"
      }
    return PodError(
      record.isBlock ? "FailedMapVolume" : "FailedMount",
      "\(operation) failed for volume \"\(record.name)\" : \(cause)")
  }
}
