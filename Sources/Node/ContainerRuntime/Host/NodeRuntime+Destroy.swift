import ChildProcesses
import Foundation
import Glibc
import PodNetwork

extension NodeRuntime {
  /// Processes of pods that outlast SIGKILL, as in a call to a hung file system.
  struct Survivors: Error, Equatable, CustomStringConvertible {
    let ids: [pid_t]

    var description: String {
      "these processes of pods do not end: \(ids.map { String($0) }.joined(separator: ", ")); "
        + "restart the machine"
    }
  }

  /// Ends everything that this node's runtime runs and removes what it mounted, also when its
  /// containerd is dead: processes in the node's cgroups, shims and containerd (known by its
  /// socket and configuration in their command lines), mounts below the node's folders, cgroups,
  /// and records of the CNI plugins.
  ///
  /// An external runtime keeps running; call `ExternalRuntime.removePods` first.
  ///
  /// - Parameter removingState: whether the folder goes as well, with the logs of the node's pods;
  ///   otherwise images, logs and volumes stay, and a new `prepare()` starts from them. A host
  ///   always keeps its volumes and the data of drivers.
  /// - Throws: `Survivors`, after everything else is removed. Their cgroups stay, so that the next
  ///   call finds them too.
  public func destroy(removingState: Bool) async throws {
    let ids = try await OwnThread.value {
      try destroyBlocking(removingState: removingState)
      return cgroupProcesses().filter(isRunning).sorted()
    }
    guard ids.isEmpty else { throw Survivors(ids: ids) }
  }

  private func destroyBlocking(removingState: Bool) throws {
    endProcesses()
    removeShimSockets()
    SandboxNamespaces(runtime: self).remove()
    try unmount()
    try advertisedRoot?.withdraw()
    removeSlices()
    removeCgroups()
    removeNetworkRecords()
    external?.removeNetwork(named: networkName)
    try remove(runDirectory)
    // Succeeds for the cluster's last node.
    rmdir("/run/taffrail-\(cluster)")
    // What the containers were is gone with them; images would be kept, but containerd's
    // records of containers and snapshots would point to nothing that runs.
    if removingState {
      PodLogs().remove(pods: podUIDs)
      HostCNI.removeCopiedPlugin(record: copiedPluginRecord)
      for path in statePaths where path != pluginsDirectory { try remove(path) }
      try removePluginState()
    } else {
      try remove(ipamDirectory)
    }
  }

  /// Repeats until it finds no new process, because a shim and its runc can start one until they
  /// are dead themselves.
  private func endProcesses() {
    // containerd first: it would answer the death of a container.
    let searches: [() -> [pid_t]] = [
      { processes { $0 == "--config" && $1 == configurationPath } },
      cgroupProcesses,
      {
        processes {
          $0 == "-address" && $1 == ownSocketPath
            || $0 == "--root" && $1.hasPrefix(runDirectory + "/")
        }
      },
    ]
    var killed: Set<pid_t> = []
    for _ in 0..<100 {
      let count = killed.count
      for search in searches { end(search().filter { killed.insert($0).inserted }) }
      if killed.count == count { return }
    }
  }

  /// runc freezes a container while it signals it, and leaves it so if it dies meanwhile. With
  /// cgroup v1, a frozen process outlasts SIGKILL.
  private func thawCgroups() {
    for root in cgroupFolders() where root.contains("/freezer/") {
      for folder in ownFolders(around: root) {
        try? "THAWED".write(toFile: "\(folder)/freezer.state", atomically: false, encoding: .utf8)
      }
    }
  }

  /// The UIDs of the pods that have a directory on this node.
  public var podUIDs: Set<String> {
    Set((try? FileManager.default.contentsOfDirectory(atPath: "\(kubeletDirectory)/pods")) ?? [])
  }

  /// The node's directory or, on a host, everything in it except the volumes, which may also be a
  /// mounted file system.
  private var statePaths: [String] {
    guard placement == .host else { return [directory] }
    return [(directory, "kubelet"), (kubeletDirectory, "volumes")].flatMap { parent, kept in
      let names = (try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? []
      return names.filter { $0 != kept }.map { "\(parent)/\($0)" }
    }
  }

  private var pluginsDirectory: String { "\(kubeletDirectory)/plugins" }

  /// Deletes everything in `plugins` except the data of drivers.
  private func removePluginState() throws {
    let kept = DriverData.paths(kubeletDirectory: kubeletDirectory)
    let names = (try? FileManager.default.contentsOfDirectory(atPath: pluginsDirectory)) ?? []
    for path in names.map({ "\(pluginsDirectory)/\($0)" }) where !kept.contains(path) {
      try remove(path)
    }
    rmdir(pluginsDirectory)
  }

  private func remove(_ path: String) throws { try DirectoryTree.remove(path) }

  /// Ids of processes whose command line holds two matching arguments in a row.
  private func processes(withArguments matches: (String, String) -> Bool) -> [pid_t] {
    let entries = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
    return entries.compactMap { entry in
      guard let id = pid_t(entry), id != getpid(),
        let data = KernelFile.read("/proc/\(entry)/cmdline")
      else { return nil }
      let arguments = data.split(separator: 0).map { String(decoding: $0, as: UTF8.self) }
      let found = zip(arguments, arguments.dropFirst()).contains(where: matches)
      return found ? id : nil
    }
  }

  /// Kills and waits (up to ten seconds) until the processes are gone.
  private func end(_ ids: [pid_t]) {
    for id in ids { kill(id, SIGKILL) }
    var left = ids
    for attempt in 0..<1000 {
      left = left.filter { isRunning($0) }
      if left.isEmpty { return }
      if attempt % 10 == 9 { thawCgroups() }
      usleep(10_000)
    }
  }

  /// A zombie whose parent has not waited for it counts as gone.
  private func isRunning(_ id: pid_t) -> Bool {
    guard let data = KernelFile.read("/proc/\(id)/stat") else { return false }
    let text = String(decoding: data, as: UTF8.self)
    guard let end = text.lastIndex(of: ")") else { return false }
    return !text[end...].dropFirst(2).hasPrefix("Z")
  }

  /// The node's folder in each cgroup hierarchy (one with cgroup v2), for both drivers: pods
  /// keep the driver they were started with.
  private func cgroupFolders() -> [String] {
    let base = "/sys/fs/cgroup"
    let controllers = (try? FileManager.default.contentsOfDirectory(atPath: base)) ?? []
    return ([base] + controllers.map { "\(base)/\($0)" })
      .flatMap { [$0 + cgroupParent, $0 + CgroupDriver.systemd.directory(of: cgroupParent)] }
      .filter { FileManager.default.fileExists(atPath: $0) }
  }

  /// A node's cgroups, deepest first, and then that of its local cluster.
  private func ownFolders(around root: String) -> [String] {
    foldersBelow(root) + (placement == .host ? [] : [(root as NSString).deletingLastPathComponent])
  }

  /// Deepest first.
  private func foldersBelow(_ root: String) -> [String] {
    var found: [String] = []
    let entries = (try? FileManager.default.contentsOfDirectory(atPath: root)) ?? []
    for entry in entries {
      var isDirectory: ObjCBool = false
      let path = "\(root)/\(entry)"
      if FileManager.default.fileExists(atPath: path, isDirectory: &isDirectory),
        isDirectory.boolValue
      {
        found += foldersBelow(path)
      }
    }
    return found + [root]
  }

  private func cgroupProcesses() -> [pid_t] {
    var ids: Set<pid_t> = []
    for folder in cgroupFolders().flatMap(foldersBelow) {
      guard let data = KernelFile.read("\(folder)/cgroup.procs") else {
        continue
      }
      for line in data.split(separator: UInt8(ascii: "\n")) {
        if let id = pid_t(String(decoding: line, as: UTF8.self)), id > 1 { ids.insert(id) }
      }
    }
    return Array(ids)
  }

  /// Stops the node's slice and, with the last node of a local cluster, the cluster's slice.
  private func removeSlices() {
    guard CgroupDriver.isSystemdRunning else { return }
    SystemdSlice(path: cgroupParent).remove()
    guard placement != .host else { return }
    let parent = SystemdSlice(path: "/taffrail-\(cluster)")
    if foldersBelow(CgroupDriver.mountPoint + parent.directory).count == 1 { parent.remove() }
  }

  private func removeCgroups() {
    // The cluster's folder goes with its last node.
    for folder in cgroupFolders().flatMap(ownFolders) { rmdir(folder) }
  }

  /// Shims listen on sockets in /run/containerd/s, whose paths their bundles name.
  private func removeShimSockets() {
    let tasks = "\(runDirectory)/containerd/io.containerd.runtime.v2.task/k8s.io"
    for id in (try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? [] {
      // containerd 1.x writes the address as text, 2.x inside a JSON object.
      for file in ["address", "bootstrap.json"] {
        let text = KernelFile.text("\(tasks)/\(id)/\(file)")
        guard let prefix = text.range(of: "unix:///run/containerd/s/") else { continue }
        unlink("/run/containerd/s/\(text[prefix.upperBound...].prefix(while: \.isHexDigit))")
      }
    }
  }

  private func unmount() throws {
    if MountTable.unmount(below: statePaths + [runDirectory]) { return }
    throw CommandError(
      command: Command(["umount", directory]), status: 1,
      output: "mounts below \(directory) are still busy; stop the processes that use them and try again")
  }

  /// libcni keeps a result per pod and plugin chain in one folder of the machine. Ours carry the
  /// network's name or the id of a sandbox that containerd knows.
  private func removeNetworkRecords() {
    let folder = "/var/lib/cni/results"
    let ids = ["\(directory)/containerd", "\(runDirectory)/containerd"].flatMap { root in
      let sandboxes = "\(root)/io.containerd.grpc.v1.cri/sandboxes"
      return (try? FileManager.default.contentsOfDirectory(atPath: sandboxes)) ?? []
    }
    for name in (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    where name.hasPrefix("\(networkName)-") || ids.contains(where: { name.contains("-\($0)-") }) {
      unlink("\(folder)/\(name)")
    }
  }
}
