import ChildProcesses
import ContainerRuntime
import Glibc
import JSONDocument

/// Creation and removal of records and directories.
extension CSIRecords {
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
    let kind = MountTable.isMounted(targetPath(target, isBlock: isBlock)) ? "mount" : "plain"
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
}
