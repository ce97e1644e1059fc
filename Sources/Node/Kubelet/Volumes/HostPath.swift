import Foundation
import Glibc
import JSONDocument

/// The types that a hostPath may demand.
enum HostPath {
  /// Makes what is to be made, and refuses what is not of its type.
  static func check(_ source: JSONValue) throws(PodError) {
    let path = source["path"]?.stringValue ?? ""
    let type = source["type"]?.stringValue ?? ""
    let files = FileManager.default
    var status = stat()
    let exists = stat(path, &status) == 0
    let kind = exists ? status.st_mode & S_IFMT : 0
    let (expected, name): (mode_t, String)
    switch type {
    case "DirectoryOrCreate":
      if !exists {
        try? files.createDirectory(atPath: path, withIntermediateDirectories: true)
        return
      }
      (expected, name) = (S_IFDIR, "directory")
    case "FileOrCreate":
      if !exists {
        _ = files.createFile(atPath: path, contents: nil)
        return
      }
      (expected, name) = (S_IFREG, "file")
    case "Directory": (expected, name) = (S_IFDIR, "directory")
    case "File": (expected, name) = (S_IFREG, "file")
    case "Socket": (expected, name) = (S_IFSOCK, "socket file")
    case "CharDevice": (expected, name) = (S_IFCHR, "character device")
    case "BlockDevice": (expected, name) = (S_IFBLK, "block device")
    default: return
    }
    guard kind == expected else {
      throw PodError("FailedMount", "hostPath type check failed: \(path) is not a \(name)")
    }
  }
}
