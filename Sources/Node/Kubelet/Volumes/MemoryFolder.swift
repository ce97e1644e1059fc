import Foundation
import Glibc

/// Folders whose files are kept in memory only.
enum MemoryFolder {
  static func isMounted(_ path: String) -> Bool {
    var (own, parent) = (stat(), stat())
    return lstat(path, &own) == 0 && lstat("\(path)/..", &parent) == 0
      && own.st_dev != parent.st_dev
  }

  /// - Parameters:
  ///   - path: an empty folder, or none yet.
  ///   - bytes: how much it holds; nil: half of the machine's memory.
  static func make(_ path: String, bytes: Int64?) throws {
    try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
    // Anybody may write, but remove only what is their own; upstream's are so.
    let options = "mode=1777" + (bytes.map { ",size=\($0)" } ?? "")
    // Kernels before 6.4 can't keep it out of swap.
    for options in ["\(options),noswap", options] {
      if mount("tmpfs", path, "tmpfs", 0, options) == 0 { return }
      guard errno == EINVAL else { break }
    }
    throw FileProblem(path)
  }
}
