import Foundation

/// One incarnation of a registration socket. A plugin that restarts creates another at the same path.
struct PluginSocket: Sendable, Hashable {
  /// Sockets beyond this number are ignored.
  static let maximumCount: Int = 256
  private static let maximumDepth: Int = 4

  var path: String
  private var inode: UInt64
  /// Tells incarnations apart on file systems that reuse inode numbers.
  private var modified: [Int]

  /// Returns nil unless `path` is a socket.
  init?(path: String) {
    var status = stat()
    guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFSOCK else { return nil }
    self.path = path
    inode = UInt64(status.st_ino)
    modified = [status.st_mtim.tv_sec, status.st_mtim.tv_nsec]
  }

  /// Finds the sockets in a directory and its subdirectories. Names with a leading dot are ignored.
  static func all(in directory: String, depth: Int = 1) -> [PluginSocket] {
    let names = (try? FileManager.default.contentsOfDirectory(atPath: directory)) ?? []
    var sockets: [PluginSocket] = []
    for name in names.sorted() where !name.hasPrefix(".") && sockets.count < maximumCount {
      if let socket = PluginSocket(path: "\(directory)/\(name)") {
        sockets.append(socket)
      } else if depth < maximumDepth {
        sockets += all(in: "\(directory)/\(name)", depth: depth + 1)
      }
    }
    return Array(sockets.prefix(maximumCount))
  }
}
