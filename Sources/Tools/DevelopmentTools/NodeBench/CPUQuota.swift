import Foundation

/// A cgroup that limits the CPU time of one process, in either version of cgroups.
struct CPUQuota: Sendable {
  /// The default of systemd and of kubelets.
  private static let periodMicroseconds: Int = 100_000

  private let path: String

  /// Creates the cgroup without a limit. Call `remove` once its process has exited.
  init(name: String) throws {
    let legacy = "/sys/fs/cgroup/cpu"
    path = (access(legacy + "/cgroup.procs", F_OK) == 0 ? legacy : "/sys/fs/cgroup") + "/" + name
    guard mkdir(path, 0o755) == 0 else { throw Self.failure("create \(path)") }
    guard has("cpu.max") || has("cpu.cfs_quota_us") else {
      remove()
      throw HollowCluster.Failure(
        description: "\(path) has no CPU quota; enable the cpu controller of cgroups")
    }
  }

  func limit(_ pid: Int32, toCores cores: Double) throws {
    // The kernel accepts no less than a millisecond.
    let quota = max(1_000, Int(cores * Double(Self.periodMicroseconds)))
    if has("cpu.max") {
      try write("\(quota) \(Self.periodMicroseconds)", to: "cpu.max")
    } else {
      try write("\(Self.periodMicroseconds)", to: "cpu.cfs_period_us")
      try write("\(quota)", to: "cpu.cfs_quota_us")
    }
    try write("\(pid)", to: "cgroup.procs")
  }

  func remove() { rmdir(path) }

  private func has(_ file: String) -> Bool { access("\(path)/\(file)", F_OK) == 0 }

  private func write(_ text: String, to file: String) throws {
    let descriptor = open("\(path)/\(file)", O_WRONLY | O_CLOEXEC)
    defer { if descriptor >= 0 { close(descriptor) } }
    guard descriptor >= 0, Glibc.write(descriptor, text, text.utf8.count) >= 0 else {
      throw Self.failure("write \(path)/\(file)")
    }
  }

  private static func failure(_ action: String) -> HollowCluster.Failure {
    let cause = String(cString: strerror(errno))
    return HollowCluster.Failure(
      description: "cannot \(action): \(cause); run this as root, with writable cgroups")
  }
}
