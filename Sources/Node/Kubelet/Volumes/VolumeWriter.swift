import ChildProcesses
import Foundation
import Glibc
import KubernetesCore

/// A file of a volume whose contents come from the API.
struct VolumeFile: Sendable, Hashable {
  /// Relative, without `..`.
  var path: String
  var contents: [UInt8]
  var mode: Int64
  /// Nil: root.
  var owner: Int64? = nil
}

/// Writes files so that a reader sees the old ones or the new ones: into a folder of their own, to
/// which the link `..data` is moved in one step; each name links through it.
enum VolumeWriter {
  static func write(_ files: [VolumeFile], to directory: String, ownership: VolumeOwnership? = nil)
    throws
  {
    let manager = FileManager.default
    for file in files {
      let parts = file.path.split(separator: "/", omittingEmptySubsequences: false)
      guard !parts.isEmpty, !parts.contains(""), !parts.contains("..") else {
        throw PodError("FailedMount", "the path \"\(file.path)\" is outside its volume")
      }
    }
    if !manager.fileExists(atPath: directory) {
      try manager.createDirectory(atPath: directory, withIntermediateDirectories: true)
      // Containers get it read-only.
      chmod(directory, 0o777)
    }
    let link = "\(directory)/..data"
    let old = try? manager.destinationOfSymbolicLink(atPath: link)
    if let old, isSame(files, as: "\(directory)/\(old)") { return }
    // Named as upstream's, by its time.
    let time = String(Timestamp.now.rfc3339().dropLast().map { $0.isNumber ? $0 : "_" })
    let name = "..\(time).\(UInt32.random(in: 0 ... .max))"
    let folder = "\(directory)/\(name)"
    do {
      try fill(folder, with: files, ownership)
      let temporary = "\(directory)/..data-new"
      unlink(temporary)
      guard symlink(name, temporary) == 0, rename(temporary, link) == 0 else {
        throw PodError("FailedMount", "\(FileProblem(link))")
      }
    } catch {
      try? manager.removeItem(atPath: folder)
      throw error
    }
    let tops = Set(files.compactMap { $0.path.split(separator: "/").first.map(String.init) })
    for top in tops
    where (try? manager.destinationOfSymbolicLink(atPath: "\(directory)/\(top)")) == nil {
      symlink("..data/\(top)", "\(directory)/\(top)")
    }
    for entry in (try? manager.contentsOfDirectory(atPath: directory)) ?? []
    where !entry.hasPrefix("..") && !tops.contains(entry) {
      // Anything but a link is a mount point.
      if (try? manager.destinationOfSymbolicLink(atPath: "\(directory)/\(entry)")) != nil {
        unlink("\(directory)/\(entry)")
      }
    }
    if let old, !old.contains("/") { try? manager.removeItem(atPath: "\(directory)/\(old)") }
    try own(directory, ownership)
  }

  /// Gives new files their group.
  private static func own(_ folder: String, _ ownership: VolumeOwnership?) throws {
    guard var ownership else { return }
    ownership.onlyOnMismatch = false
    try ownership.apply(to: folder, isReadOnly: true)
  }

  private static func fill(
    _ folder: String, with files: [VolumeFile], _ ownership: VolumeOwnership?
  ) throws {
    let manager = FileManager.default
    try manager.createDirectory(atPath: folder, withIntermediateDirectories: true)
    for file in files {
      let path = "\(folder)/\(file.path)"
      try manager.createDirectory(
        atPath: (path as NSString).deletingLastPathComponent, withIntermediateDirectories: true)
      try PrivateFile.create(path).write(contentsOf: file.contents)
      if let owner = file.owner { chown(path, uid_t(truncatingIfNeeded: owner), ~0) }
      chmod(path, mode_t(truncatingIfNeeded: file.mode & 0o777))
    }
    try own(folder, ownership)
  }

  private static func isSame(_ files: [VolumeFile], as folder: String) -> Bool {
    let present = (FileManager.default.enumerator(atPath: folder)?.allObjects as? [String]) ?? []
    var regular = 0
    for path in present {
      var isDirectory: ObjCBool = false
      if FileManager.default.fileExists(atPath: "\(folder)/\(path)", isDirectory: &isDirectory),
        !isDirectory.boolValue
      {
        regular += 1
      }
    }
    return regular == files.count
      && files.allSatisfy { file in
        FileManager.default.contents(atPath: "\(folder)/\(file.path)").map { Array($0) }
          == file.contents
      }
  }
}
