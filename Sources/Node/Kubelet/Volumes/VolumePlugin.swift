import ChildProcesses
import KubernetesCore

/// One volume type. `VolumeManager` runs at most one operation per volume at a time.
protocol VolumePlugin: Sendable {
  /// Upstream's name, such as `kubernetes.io/empty-dir`. It is stored in the pod's directory, so
  /// it must not change.
  var name: String { get }

  /// Whether the manager keeps the volume's directory by `VolumeLayout`, and shows the volume at
  /// upstream's path. False if upstream has no such path, or the plugin has a layout of its own.
  var usesVolumeLayout: Bool { get }

  func supports(_ request: VolumeRequest) -> Bool

  /// Makes the volume usable. Must be idempotent: it is repeated every minute, after a kubelet
  /// restart, and when the pod or an object that it references changes.
  func setUp(_ request: VolumeRequest) async throws -> MountedVolume

  /// Returns the volume as an earlier kubelet run left it. Called if `setUp` has never succeeded.
  func reconstruct(_ request: VolumeRequest) -> MountedVolume?

  /// Returns the host path for a container that is about to start.
  func hostPath(of volume: MountedVolume, named name: String, for context: ContainerContext)
    async throws -> String

  /// Releases whatever `setUp` acquired outside the volume's directory, which the manager then
  /// unmounts and deletes. The pod object may be gone.
  func tearDown(volume name: String, ofPod uid: String) async throws

  /// Returns further names for `tearDown`, from records that the plugin keeps itself.
  func recordedVolumes(ofPod uid: String) async -> [String]

  /// Returns the event that explains why a `setUp` or `tearDown` has not returned yet.
  func delay(ofVolume name: String, pod uid: String) async -> PodError?

  /// Measures a volume with `fileSystem` accounting. A call that hangs delays no other volume.
  func usage(of volume: MountedVolume, named name: String, pod uid: String) async
    -> FilesystemUsage?
}

extension VolumePlugin {
  var usesVolumeLayout: Bool { false }

  func reconstruct(_ request: VolumeRequest) -> MountedVolume? { nil }

  func hostPath(of volume: MountedVolume, named name: String, for context: ContainerContext)
    async throws -> String
  { volume.path }

  func tearDown(volume name: String, ofPod uid: String) async throws {}

  func recordedVolumes(ofPod uid: String) async -> [String] { [] }

  func delay(ofVolume name: String, pod uid: String) async -> PodError? { nil }

  func usage(of volume: MountedVolume, named name: String, pod uid: String) async
    -> FilesystemUsage?
  { await OwnThread.value { FilesystemUsage.read(volume.path) } }
}

/// A failed set-up whose event the plugin has worded in full.
struct VolumeFailure: Error, Sendable {
  var event: PodError
  /// Whether containers can use the volume nevertheless, if it was set up before.
  var isUsable: Bool = false
}

/// A pod's volume to set up.
struct VolumeRequest: Sendable {
  var pod: PodSpecification
  var volume: CoreV1.Volume
  /// The claim and its PersistentVolume; absent unless the volume is a claim.
  var claim: CoreV1.PersistentVolumeClaim = CoreV1.PersistentVolumeClaim(.null)
  var persistentVolume: CoreV1.PersistentVolume = CoreV1.PersistentVolume(.null)
  /// A path that belongs to this volume and is deleted with the pod. It may not exist yet.
  /// Empty unless the plugin has `usesVolumeLayout`.
  var directory: String
  /// Repeats the set-up now. The plugin may keep it until `tearDown`.
  var retry: @Sendable () -> Void = {}
  /// Returns the `directory` of each other pod that now uses the PersistentVolume, or is about to.
  var otherDirectories: @Sendable () -> [String] = { [] }

  /// The key of the volume source, such as `nfs`.
  var sourceName: String {
    VolumePlugins.sourceName(
      of: persistentVolume.isPresent ? persistentVolume.spec.json : volume.json)
      ?? "unknown"
  }
}

/// A volume that containers can use.
struct MountedVolume: Sendable, Hashable {
  var path: String
  var isReadOnly: Bool = false
  /// Whether `path` is a block device.
  var isDevice: Bool = false
  /// Whether only the kubelet writes to the volume, so that it can add mount points.
  var isKubeletOwned: Bool = false
  /// A supplemental group for the containers that use the volume.
  var group: Int64?
  var claim: String?
  var accounting: MeasuredVolume.Accounting = .none
  /// Whether other nodes use the same files, so that the runtime must not relabel them.
  var isShared: Bool = false
}
