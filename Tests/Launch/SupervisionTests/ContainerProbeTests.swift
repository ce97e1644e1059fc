import ChildProcesses
import ClusterConfiguration
import Foundation
import TestSupport
import Testing

@testable import Supervision

extension ContainerProbe {
  /// Whether containers can run in the tests' temporary directories.
  static let passes: Task<Bool, any Error> = Task {
    try await ContainerProbe(home: TaffrailHome(path: "/tmp")).obstacle() == nil
  }
}

/// Each case takes one prerequisite away, in a mount namespace of its own.
@Suite(
  .serialized,
  .enabled("needs a machine that can run containers") { try await ContainerProbe.passes.value })
struct ContainerProbeTests {
  private static let readOnlyCgroups: String = """
    for path in $(awk '$3 ~ /^cgroup2?$/ { print $2 }' /proc/mounts); do
      mount -o remount,bind,ro $path
    done
    """
  private static let obstacles: [(String, String)] = [
    (readOnlyCgroups, "cgroup"),
    ("umount --recursive --lazy /sys/fs/cgroup", "cgroup"),
    ("mount --bind -o ro /proc/sys /proc/sys", "/proc/sys cannot be written"),
    ("mount -t tmpfs -o ro tmpfs /var/log", "is read-only (/var/log)"),
    ("mount --bind /bin/false $(command -v runc)", "containerd or runc does not start"),
    ("mount --bind /bin/false $(command -v nft)", "nftables rules cannot be loaded"),
    (#"set -- setpriv --bounding-set -sys_admin "$@""#, "namespaces cannot be created"),
    (#"set -- setpriv --bounding-set -net_admin "$@""#, "veth device cannot be created"),
  ]

  private func obstacle(after setup: String, home: String) async throws -> String? {
    let script = "PATH=$PATH:/usr/sbin:/sbin\n\(setup)\nexec \"$@\""
    let launcher = ["unshare", "--mount", "sh", "-ec", script, "sh"]
    return try await ContainerProbe(home: TaffrailHome(path: home), launcher: launcher).obstacle()
  }

  @Test(arguments: obstacles)
  func namesTheObstacleAndLeavesNoFiles(setup: String, expected: String) async throws {
    let directory = try TemporaryDirectory()
    let reason = try await obstacle(after: setup, home: directory.path + "/new/home")
    #expect(reason?.contains(expected) == true, "\(reason ?? "no obstacle")")
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == [])
  }

  @Test func aSuccessfulTrialLeavesNoCgroup() async throws {
    let directory = try TemporaryDirectory()
    let setup = #"printf '%s\n' "$@" | sed -n 's/^id=//p' | tr -d '\n' >\#(directory.path)/id"#
    #expect(try await obstacle(after: setup, home: directory.path) == nil)
    #expect(try FileManager.default.contentsOfDirectory(atPath: directory.path) == ["id"])
    let id = try String(contentsOfFile: "\(directory.path)/id", encoding: .utf8)
    for hierarchy in try FileManager.default.contentsOfDirectory(atPath: "/sys/fs/cgroup") + [""] {
      #expect(!FileManager.default.fileExists(atPath: "/sys/fs/cgroup/\(hierarchy)/\(id)"))
    }
  }

  @Test func aDataDirectoryOnOverlayfsNeedsAnotherSnapshotter() async throws {
    let directory = try TemporaryDirectory()
    // Covers the data directory with an overlay of itself, as in a container's root file system.
    let setup = """
      mount -t tmpfs tmpfs /mnt
      mkdir /mnt/upper /mnt/work
      mount -t overlay -o lowerdir=\(directory.path),upperdir=/mnt/upper,workdir=/mnt/work \
      overlay \(directory.path)
      """
    let reason = try await obstacle(after: setup, home: directory.path)
    #expect(reason?.contains("overlayfs cannot be mounted") == true, "\(reason ?? "no obstacle")")

    let dropIns = TaffrailHome(path: directory.path).containerdDropInDirectory
    try AtomicFile.createFolder(dropIns)
    let text = #"plugins."io.containerd.grpc.v1.cri".containerd.snapshotter = "native""#
    try AtomicFile.write(text, to: "\(dropIns)/native.toml", mode: 0o644)
    #expect(try await obstacle(after: setup, home: directory.path) == nil)
  }
}
