import KubernetesCore

/// `csi` volumes, inline and persistent.
struct CSIPlugin: VolumePlugin {
  let name: String = "kubernetes.io/csi"
  var volumes: CSIVolumes
  var drivers: CSIDrivers
  var expander: CSIExpander
  var calls: CSICalls

  func supports(_ request: VolumeRequest) -> Bool {
    request.volume.csi.isPresent || request.persistentVolume.spec.csi.isPresent
  }

  func setUp(_ request: VolumeRequest) async throws -> MountedVolume {
    let volume = CSIVolume(request)
    if try await volumes.setUp(volume, named: request.volume.name, retry: request.retry) {
      await expander.check(volume, isNewlyPublished: true)
    }
    return MountedVolume(
      path: calls.records.targetPath(volume.target, isBlock: volume.record.isBlock),
      isReadOnly: volume.isReadOnly, isDevice: volume.record.isBlock, accounting: .fileSystem,
      isShared: volume.persistentVolume.spec.accessModes.contains { $0.hasSuffix("Many") })
  }

  /// Checks the mount again, because a container would start on the empty mount point.
  func hostPath(of volume: MountedVolume, named name: String, for context: ContainerContext)
    async throws -> String
  {
    if let known = await volumes.volume(named: name, pod: context.snapshot.uid),
      await volumes.confirm(known)
    {
      return volume.path
    }
    var error = PodError(
      "FailedMount", "volume \"\(name)\" is no longer mounted; waiting for its CSI driver")
    error.isVolumeMissing = true
    throw error
  }

  /// Takes the name of a target. A claim's name in the pod is none, and needs no teardown.
  func tearDown(volume name: String, ofPod uid: String) async throws {
    try await volumes.tearDown(CSITarget(pod: uid, name: name))
  }

  func recordedVolumes(ofPod uid: String) async -> [String] {
    await volumes.names(ofPod: uid) + calls.records.names(ofPod: uid)
  }

  func delay(ofVolume name: String, pod uid: String) async -> PodError? {
    await volumes.delay(ofVolume: name, pod: uid)
  }

  func usage(of volume: MountedVolume, named name: String, pod uid: String) async
    -> FilesystemUsage?
  {
    guard let id = await volumes.volume(named: name, pod: uid)?.id,
      let driver = drivers.client(of: id.driver)
    else { return nil }
    return await calls.usage(of: id, at: volume.path, driver)
  }
}
