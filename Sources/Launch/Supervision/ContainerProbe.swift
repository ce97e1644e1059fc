import ChildProcesses
import ClusterConfiguration
import ContainerRuntime
import Foundation
import PodNetwork

/// Finds out by trial whether this machine can run the nodes of a local cluster.
///
/// Privileges and programs do not prove that: a sandbox may still have read-only cgroups, filter
/// system calls, or lack overlayfs. The trial uses its own namespaces, cgroup and directory, and
/// removes them.
public struct ContainerProbe: Sendable {
  private let directory: String
  private let needsOverlay: Bool
  private let launcher: [String]

  /// - Parameter home: The cluster's data directory, which need not exist. Its file system must
  ///   support overlayfs, unless a containerd drop-in file names a snapshotter.
  public init(home: TaffrailHome) { self.init(home: home, launcher: []) }

  /// - Parameter launcher: A command that runs the trial, which it gets as further arguments.
  init(home: TaffrailHome, launcher: [String]) {
    var existing = URL(fileURLWithPath: home.path)
    while existing.path != "/", access(existing.path, F_OK) != 0 {
      existing.deleteLastPathComponent()
    }
    directory = existing.path
    let dropIns = home.containerdDropInDirectory
    let names = (try? FileManager.default.contentsOfDirectory(atPath: dropIns)) ?? []
    needsOverlay = !names.contains { name in
      let text = try? String(contentsOfFile: "\(dropIns)/\(name)", encoding: .utf8)
      return name.hasSuffix(".toml") && text?.contains("snapshotter") == true
    }
    self.launcher = launcher
  }

  /// Returns the reason why containers cannot run, with the remedy; nil if they can.
  ///
  /// - Throws: `OperationError` if the trial's files cannot be written.
  public func obstacle() async throws -> String? {
    let missing = NodeRequirements.missing()
    guard missing.isEmpty else { return NodeRequirements.advice(missing) }
    let id = "taffrail-probe-\(UUID().uuidString.prefix(8).lowercased())"
    let bundle = "\(directory)/.\(id)"
    let driver = CgroupDriver.preferred
    defer { try? FileManager.default.removeItem(atPath: bundle) }
    do {
      try AtomicFile.createFolder("\(bundle)/image")
      try AtomicFile.write(bytes: PauseExecutable.bytes, to: "\(bundle)/image/pause", mode: 0o755)
      let cgroup = driver == .systemd ? "system.slice:taffrail:\(id)" : "/\(id)"
      try AtomicFile.write(
        Self.runtimeSpec(cgroup: cgroup), to: "\(bundle)/config.json", mode: 0o600)
    } catch {
      throw OperationError("cannot write to \(directory) (\(error)); set TAFFRAIL_HOME elsewhere")
    }
    let variables = [
      "PATH=\(NodeRequirements.searchPath)", "bundle=\(bundle)", "id=\(id)",
      "runc=runc --root state" + (driver == .systemd ? " --systemd-cgroup" : ""),
      "mount="
        + (needsOverlay
          ? "-t overlay -o lowerdir=image,upperdir=upper,workdir=work overlay" : "--bind image"),
    ]
    let result = await CommandRunner.run(
      Command(launcher + ["env"] + variables + ["sh", "-c", Self.script]))
    return result.status == 0 ? nil : describe(step: result.output, errors: result.errors)
  }

  private func describe(step: String, errors: String) -> String {
    var remedy = "Run Taffrail on a host, in a virtual machine or in a privileged container."
    let failure: String
    switch step.trimmingCharacters(in: .newlines) {
    case "programs":
      failure = "containerd or runc does not start"
      remedy = "Install them again."
    case "directories": failure = "a directory that nodes need is read-only"
    case "namespaces": failure = "namespaces cannot be created"
    case "mounts": failure = "file systems cannot be mounted"
    case "devices": failure = "a bridge or veth device cannot be created"
    case "sysctls": failure = "/proc/sys cannot be written"
    case "nftables": failure = "nftables rules cannot be loaded"
    case "overlay":
      failure = "overlayfs cannot be mounted in \(directory)"
      remedy = "Set TAFFRAIL_HOME to a directory on ext4 or XFS, on a kernel with overlayfs."
    case "container":
      failure = "runc cannot create a container" + (errors.contains("cgroup") ? "'s cgroups" : "")
    default: failure = "the trial of a container failed"
    }
    // runc logs in logfmt, and mount adds a hint about dmesg.
    let lines = errors.split(separator: "\n")
    let line = lines.first { $0.contains("level=error") } ?? lines.first ?? "no error output"
    let cause = line.firstRange(of: "msg=").map { line[$0.upperBound...] } ?? line
    let detail = cause.trimmingCharacters(in: CharacterSet(charactersIn: "\". "))
    return "cannot run containers: \(failure) (\(detail)). \(remedy)"
  }

  /// Prints the name of the first step that fails, and its errors to standard error.
  private static let script: String = #"""
    cd "$bundle" && mkdir upper work rootfs || exit
    controllers=/sys/fs/cgroup/cgroup.subtree_control
    before=$(cat $controllers 2>/dev/null)
    clean_up() {
      status=$?
      trap '' INT TERM HUP
      exec >/dev/null 2>&1
      $runc delete --force "$id"
      # runc does not wait for the container's exit, which syncs the overlay's file system.
      tries=0
      for cgroup in /sys/fs/cgroup/"$id" /sys/fs/cgroup/*/"$id"; do
        while [ -d "$cgroup" ] && ! rmdir "$cgroup" && [ $((tries += 1)) -lt 1200 ]; do sleep 0.1; done
      done
      # runc enables the controllers of cgroup v2, which only running nodes need.
      [ $status = 0 ] || for name in $(cat $controllers); do
        case " $before " in *" $name "*) ;; *) echo "-$name" >$controllers ;; esac
      done
      cd / && rm -rf --one-file-system "$bundle"
      exit $status
    }
    trap clean_up EXIT
    trap 'exit 1' INT TERM HUP
    # The output goes to a file, because the container would hold a pipe open.
    step() {
      name=$1
      shift
      timeout --verbose --kill-after 5 120 "$@" </dev/null >output 2>&1 && return
      echo "$name"
      cat output >&2
      exit 1
    }
    step programs sh -ec 'containerd --version >/dev/null; runc --version >/dev/null'
    step directories sh -c 'for path in /run /var/log/pods /var/lib/cni; do
      while [ ! -e $path ]; do path=$(dirname $path); done
      [ -w $path ] || { echo $path; exit 1; }
    done'
    step namespaces unshare --net --uts --ipc --pid --fork true
    step mounts unshare --mount mount -t tmpfs tmpfs rootfs
    step devices unshare --net --mount sh -ec 'mount -t tmpfs tmpfs /run
      ip netns add node
      ip link add bridge0 type bridge
      ip link add veth0 type veth peer name eth0 netns node
      ip link set veth0 master bridge0 up
      ip netns exec node ip link set eth0 up'
    step sysctls unshare --net sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
    # The root of a user namespace may administer new networks, but not the current one.
    step nftables nft list tables
    step nftables unshare --net nft 'table ip probe {
      chain output { type nat hook output priority -100; tcp dport 53 dnat to 192.0.2.1; }
      chain postrouting { type nat hook postrouting priority 100; ct status dnat masquerade; }
    }'
    step overlay unshare --mount sh -c 'mount $mount rootfs && touch rootfs/file'
    step container unshare --mount sh -c 'mount $mount rootfs && $runc create "$id"'
    """#

  /// An OCI runtime configuration with the namespaces, capabilities and limits of every pod.
  private static func runtimeSpec(cgroup: String) -> String {
    let capabilities = """
      CHOWN DAC_OVERRIDE FSETID FOWNER MKNOD NET_RAW SETGID SETUID SETFCAP SETPCAP \
      NET_BIND_SERVICE SYS_CHROOT KILL AUDIT_WRITE
      """.split(separator: " ").map { "\"CAP_\($0)\"" }.joined(separator: ", ")
    return """
      {
        "ociVersion": "1.0.2",
        "root": {"path": "rootfs"},
        "process": {
          "args": ["/pause"], "cwd": "/", "user": {"uid": 0, "gid": 0},
          "capabilities": {
            "bounding": [\(capabilities)],
            "effective": [\(capabilities)],
            "permitted": [\(capabilities)]
          }
        },
        "mounts": [
          {"destination": "/proc", "type": "proc", "source": "proc"},
          {"destination": "/dev", "type": "tmpfs", "source": "tmpfs"},
          {"destination": "/dev/pts", "type": "devpts", "source": "devpts"},
          {"destination": "/dev/mqueue", "type": "mqueue", "source": "mqueue"},
          {"destination": "/sys", "type": "sysfs", "source": "sysfs", "options": ["ro"]}
        ],
        "linux": {
          "cgroupsPath": "\(cgroup)",
          "resources": {"cpu": {"shares": 2}, "devices": [{"allow": false, "access": "rwm"}]},
          "namespaces": [
            {"type": "pid"}, {"type": "ipc"}, {"type": "uts"}, {"type": "mount"}, {"type": "network"}
          ]
        }
      }
      """
  }
}
