import KubernetesCore

/// A pod whose resource usage the kubelet reports.
struct MeasuredPod: Sendable {
  /// `metadata.uid` is the UID that the runtime, the cgroup and the log directory use.
  var pod: CoreV1.Pod
  /// The UID in the API. For a static pod, that of its mirror pod.
  var apiUID: String
  var cgroup: PodCgroup
  /// The running containers.
  var containers: [ObservedPod.Container]
  var volumes: [MeasuredVolume]
}

/// A volume of a `MeasuredPod`.
struct MeasuredVolume: Sendable {
  enum Accounting: Sendable {
    /// No usage is reported.
    case none
    /// Usage is the size of the files under `path`.
    case directory
    /// Usage is that of the whole filesystem at `path`.
    case fileSystem
  }

  var name: String
  /// Upstream's plugin name, such as `kubernetes.io/empty-dir`.
  var plugin: String
  var path: String
  /// The name of the PersistentVolumeClaim, if the volume has one.
  var claim: String?
  var accounting: Accounting
  var isMounted: Bool
  /// Measures a volume with `fileSystem` accounting, given the UID of its pod. May hang.
  var measure: (@Sendable (String) async -> FilesystemUsage?)?
}
