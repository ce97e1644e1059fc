import Glibc

/// The manager of container cgroups. The kubelet and the container runtime must use the same one.
///
/// Callers name a cgroup by a driver-independent path such as `/taffrail/burstable/pod1-2`.
public enum CgroupDriver: String, Sendable, Hashable {
  /// Cgroups are directories that runc and the kubelet write to directly.
  case cgroupfs
  /// Cgroups are systemd slices, and containers are scopes in them.
  case systemd

  /// The mount point of cgroup v2, or the parent of the cgroup v1 hierarchies.
  public static let mountPoint: String = "/sys/fs/cgroup"

  /// Whether the host uses cgroup v2.
  public static var isUnified: Bool { access("\(mountPoint)/cgroup.controllers", F_OK) == 0 }

  /// Whether systemd is the init system, by the test of sd_booted(3).
  public static var isSystemdRunning: Bool { access("/run/systemd/system", F_OK) == 0 }

  /// The driver for this host. cgroup v2 allows one manager, so it is systemd where that runs.
  public static var preferred: CgroupDriver { isUnified && isSystemdRunning ? .systemd : .cgroupfs }

  /// Returns the directory of a cgroup, relative to the root of a hierarchy. CRI takes the same
  /// string as a sandbox's `cgroup_parent`.
  public func directory(of path: String) -> String {
    switch self {
    case .cgroupfs: path
    case .systemd: SystemdSlice(path: path).directory
    }
  }

  /// Returns containerd's name for a container's directory inside the cgroup of its pod.
  public func directoryName(ofContainer id: String) -> String {
    switch self {
    case .cgroupfs: id
    case .systemd: "cri-containerd-\(id).scope"
    }
  }
}
