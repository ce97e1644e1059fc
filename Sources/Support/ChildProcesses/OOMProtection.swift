import Glibc

/// Keeps the kernel's OOM killer away from the processes that run the cluster.
public enum OOMProtection {
  /// The `oom_score_adj` of servers, the kubelet and containerd. It is below that of every
  /// container (-997 to 1000), and the same as the upstream kubelet's.
  public static let scoreAdjustment: Int = -999

  /// Whether this process may lower an `oom_score_adj`. That takes CAP_SYS_RESOURCE in the initial
  /// user namespace, which root often lacks inside a container.
  public static let isAvailable: Bool = isAvailable(
    status: KernelFile.text("/proc/self/status"), uidMap: KernelFile.text("/proc/self/uid_map"))

  /// Decides from the contents of `/proc/self/status` and `/proc/self/uid_map`. The map is empty
  /// on a kernel without user namespaces.
  static func isAvailable(status: String, uidMap: String) -> Bool {
    let sysResource: UInt64 = 1 << 24
    let effective = status.split(separator: "\n").first { $0.hasPrefix("CapEff:") }?
      .split(whereSeparator: \.isWhitespace).last.flatMap { UInt64($0, radix: 16) }
    let map = uidMap.split(whereSeparator: \.isWhitespace)
    return (effective ?? 0) & sysResource != 0 && (map.isEmpty || map == ["0", "0", "4294967295"])
  }

  /// Lowers the score of this process and of the children it starts later; does nothing without
  /// the capability. Containers do not inherit it, because the kubelet sets a score for each.
  public static func protectCurrentProcess() {
    guard isAvailable else { return }
    let descriptor = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return }
    defer { close(descriptor) }
    let text = String(scoreAdjustment)
    _ = write(descriptor, text, text.utf8.count)
  }
}
