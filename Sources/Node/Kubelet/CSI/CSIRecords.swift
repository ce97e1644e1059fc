import ChildProcesses
import Foundation
import Glibc
import JSONDocument

/// The directories and records of CSI volumes, in upstream's layout. All methods that touch the
/// disk block, and none reads or deletes through a mount.
struct CSIRecords: Sendable {
  /// The state that an earlier kubelet run left.
  struct Contents: Sendable {
    var staged: [CSIRecord] = []
    var targets: [(target: CSITarget, record: CSIRecord)] = []
    /// The paths of records that exist but cannot be read.
    var corrupt: [String] = []
  }

  private static let pluginName: String = "kubernetes.io~csi"
  private static let recordName: String = "vol_data.json"
  private static let markerName: String = "published"

  var root: String
  var nodeName: String
  var bootID: String = KernelFile.text("/proc/sys/kernel/random/boot_id").filter {
    !$0.isWhitespace
  }

  private var pluginDirectory: String { "\(root)/plugins/kubernetes.io/csi" }
  private var deviceDirectory: String { "\(pluginDirectory)/volumeDevices" }

  /// Whether a pod's directory, or its `volumes` directory, still holds a CSI volume.
  static func hasVolumes(in directory: String) -> Bool {
    let pod = directory.hasSuffix("/volumes") ? parent(directory) : directory
    return parent(pod).hasSuffix("/pods")
      && ["volumes", "plugins"].contains { !list("\(pod)/\($0)/\(pluginName)").isEmpty }
  }

  // MARK: Paths

  func stagingPath(_ record: CSIRecord) -> String {
    record.isBlock
      ? "\(deviceDirectory)/staging/\(record.name)" : "\(stagingDirectory(record))/globalmount"
  }

  func targetPath(_ target: CSITarget, isBlock: Bool) -> String {
    isBlock
      ? "\(deviceDirectory)/publish/\(target.name)/\(target.pod)"
      : "\(directory(target, isBlock: false))/mount"
  }

  private func stagingDirectory(_ record: CSIRecord) -> String {
    record.isBlock
      ? "\(deviceDirectory)/\(record.name)/data"
      : "\(pluginDirectory)/\(record.volume.driver)/\(CSIVolumeID.digest(record.volume.handle))"
  }

  private func directory(pod: String, isBlock: Bool) -> String {
    "\(root)/pods/\(pod)/\(isBlock ? "plugins" : "volumes")/\(Self.pluginName)"
  }

  private func directory(_ target: CSITarget, isBlock: Bool) -> String {
    "\(directory(pod: target.pod, isBlock: isBlock))/\(target.name)"
  }

  private func deviceLink(_ target: CSITarget) -> String {
    "\(root)/pods/\(target.pod)/volumeDevices/\(Self.pluginName)/\(target.name)"
  }

  // MARK: Reading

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
      && MountPoints.contains(targetPath(target, isBlock: isBlock))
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

  // MARK: Writing

  /// Records durably that a volume may be staged, and creates its staging directory.
  func addStaging(_ record: CSIRecord) throws {
    try write(record, in: stagingDirectory(record))
    try createDirectory(stagingPath(record))
  }

  /// Records durably that a target may be published.
  func add(_ target: CSITarget, _ record: CSIRecord) throws {
    try write(record, in: directory(target, isBlock: record.isBlock))
  }

  /// Creates the parent of the target path. The driver creates the path itself.
  func prepare(_ target: CSITarget, isBlock: Bool) throws {
    try createDirectory(Self.parent(targetPath(target, isBlock: isBlock)))
  }

  /// Records that a target is ready for containers.
  ///
  /// - Parameter advertised: The target path as pods know it.
  func markPublished(_ target: CSITarget, isBlock: Bool, advertised: String) throws {
    if isBlock {
      try createDirectory(Self.parent(deviceLink(target)))
      guard symlink(advertised, deviceLink(target)) == 0 || errno == EEXIST else {
        throw FileProblem(deviceLink(target))
      }
    }
    let kind = MountPoints.contains(targetPath(target, isBlock: isBlock)) ? "mount" : "plain"
    let path = "\(directory(target, isBlock: isBlock))/\(Self.markerName)"
    // Containers would write to the node's disk instead of the volume.
    if kind == "plain", (try? AtomicFile.read(path))?.hasSuffix(" mount\n") == true {
      throw PodError(
        "FailedMount", "the driver reported success, but did not restore the mount at \(advertised)"
      )
    }
    try AtomicFile.write("\(bootID) \(kind)\n", to: path, mode: 0o600)
  }

  func unmarkPublished(_ target: CSITarget, isBlock: Bool) throws {
    try Self.remove("\(directory(target, isBlock: isBlock))/\(Self.markerName)")
  }

  /// Removes a target path, which fails while it is a mount point or has contents.
  func removeTargetPath(_ target: CSITarget, isBlock: Bool) throws {
    let path = targetPath(target, isBlock: isBlock)
    try Self.remove(path)
    if isBlock { rmdir(Self.parent(path)) }
  }

  /// Removes the directory and record of a target that is not published.
  func remove(_ target: CSITarget) throws {
    for isBlock in [false, true] {
      let directory = directory(target, isBlock: isBlock)
      guard access(directory, F_OK) == 0 else { continue }
      if isBlock {
        // Its parent belongs to the volume, for which a publish may be in flight.
        try Self.remove(targetPath(target, isBlock: true))
        try Self.remove(deviceLink(target))
      } else {
        try removeTargetPath(target, isBlock: false)
      }
      try Self.removeRecords(in: directory)
    }
  }

  /// Removes the directories and record of a volume that is not staged.
  func removeStaging(_ record: CSIRecord) throws {
    try Self.remove(stagingPath(record))
    try Self.removeRecords(in: stagingDirectory(record))
    guard record.isBlock else { return }
    rmdir(Self.parent(stagingDirectory(record)))
    rmdir("\(deviceDirectory)/publish/\(record.name)")
  }

  private func write(_ record: CSIRecord, in directory: String) throws {
    let fields: JSONValue = [
      "attachmentID": .string(record.volume.attachmentName(node: nodeName)),
      "driverName": .string(record.volume.driver), "nodeName": .string(nodeName),
      "specVolID": .string(record.name), "volumeHandle": .string(record.volume.handle),
      "volumeLifecycleMode": record.isInline ? "Ephemeral" : "Persistent",
    ]
    let (path, text) = ("\(directory)/\(Self.recordName)", fields.text + "\n")
    guard (try? AtomicFile.read(path)) != text else { return }
    try createDirectory(directory)
    try AtomicFile.write(text, to: path, mode: 0o644)
    // The record must be reachable after a power cut.
    var ancestor = directory
    while ancestor.count > root.count {
      ancestor = Self.parent(ancestor)
      let descriptor = open(ancestor, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
      guard descriptor >= 0 else { throw FileProblem(ancestor) }
      defer { close(descriptor) }
      guard fsync(descriptor) == 0 else { throw FileProblem(ancestor) }
    }
  }

  /// Unlike Foundation, does not stat a directory that exists: it may be a mount point.
  private func createDirectory(_ path: String) throws {
    if mkdir(path, 0o750) == 0 || errno == EEXIST { return }
    guard errno == ENOENT, path.count > 1 else { throw FileProblem(path) }
    try createDirectory(Self.parent(path))
    guard mkdir(path, 0o750) == 0 || errno == EEXIST else { throw FileProblem(path) }
  }

  /// Removes the records in a directory, with temporary files of a crash, and then the directory.
  private static func removeRecords(in directory: String) throws {
    for name in list(directory) where name.hasPrefix(recordName) || name.hasPrefix(markerName) {
      try remove("\(directory)/\(name)")
    }
    try remove(directory)
  }

  /// Removes a file or an empty directory.
  private static func remove(_ path: String) throws(FileProblem) {
    if unlink(path) == 0 || errno == ENOENT { return }
    if errno == EISDIR, rmdir(path) == 0 { return }
    throw FileProblem("cannot remove \(path)", code: errno)
  }

  private static func list(_ directory: String) -> [String] {
    ((try? OpenFile(path: directory).names()) ?? []).sorted()
  }

  private static func parent(_ path: String) -> String {
    path.lastIndex(of: "/").map { String(path[..<$0]) } ?? ""
  }
}
