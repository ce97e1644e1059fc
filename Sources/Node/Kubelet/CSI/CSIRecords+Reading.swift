import ChildProcesses
import ContainerRuntime
import Glibc
import JSONDocument

/// Reconstruction from disk.
extension CSIRecords {
  /// The state that an earlier kubelet run left.
  struct Contents: Sendable {
    var staged: [CSIRecord] = []
    var targets: [(target: CSITarget, record: CSIRecord)] = []
    /// The paths of records that exist but cannot be read.
    var corrupt: [String] = []
  }

  /// Whether a pod's directory, or its `volumes` directory, still holds a CSI volume.
  static func hasVolumes(in directory: String) -> Bool {
    let pod = directory.hasSuffix("/volumes") ? parent(directory) : directory
    return parent(pod).hasSuffix("/pods")
      && ["volumes", "plugins"].contains { !list("\(pod)/\($0)/\(pluginName)").isEmpty }
  }

  func read() -> Contents {
    var contents = Contents()
    func load(_ directory: String, isBlock: Bool) -> CSIRecord? {
      let path = "\(directory)/\(Self.recordName)"
      guard access(path, F_OK) == 0 else { return nil }
      let record = (try? AtomicFile.read(path)).flatMap { Self.decode($0, isBlock: isBlock) }
      if record == nil { contents.corrupt.append(path) }
      return record
    }
    for driver in Self.list(pluginDirectory) {
      let isBlock = driver == "volumeDevices"
      // Below these two, the names are mount points.
      for name in Self.list("\(pluginDirectory)/\(driver)")
      where !isBlock || !["staging", "publish"].contains(name) {
        let directory = "\(pluginDirectory)/\(driver)/\(name)" + (isBlock ? "/data" : "")
        guard var record = load(directory, isBlock: isBlock) else { continue }
        if isBlock { record.name = name }
        contents.staged.append(record)
      }
    }
    for pod in Self.list("\(root)/pods") {
      for isBlock in [false, true] {
        for name in Self.list(directory(pod: pod, isBlock: isBlock)) {
          let target = CSITarget(pod: pod, name: name)
          guard var record = load(directory(target, isBlock: isBlock), isBlock: isBlock) else {
            continue
          }
          record.name = name
          contents.targets.append((target, record))
        }
      }
    }
    return contents
  }

  /// Returns the names of a pod's volume directories, with or without a record.
  func names(ofPod uid: String) -> [String] {
    [false, true].flatMap { Self.list(directory(pod: uid, isBlock: $0)) }
  }

  /// Whether a publish has completed since the host booted, and its mount is still there. A driver
  /// need not mount anything, so the marker says whether it did.
  func isPublished(_ target: CSITarget, isBlock: Bool) -> Bool {
    let marker = try? AtomicFile.read("\(directory(target, isBlock: isBlock))/\(Self.markerName)")
    if marker == "\(bootID) plain\n" { return true }
    return marker == "\(bootID) mount\n"
      && MountTable.isMounted(targetPath(target, isBlock: isBlock))
  }

  static func decode(_ text: String, isBlock: Bool) -> CSIRecord? {
    guard let fields = (try? JSONValue(parsing: text))?.stringMembers,
      let driver = fields["driverName"], CSIVolumeID.isDriverName(driver),
      let handle = fields["volumeHandle"], !handle.isEmpty
    else { return nil }
    return CSIRecord(
      volume: CSIVolumeID(driver: driver, handle: handle), name: fields["specVolID"] ?? "",
      isBlock: isBlock, isInline: fields["volumeLifecycleMode"] == "Ephemeral")
  }
}
