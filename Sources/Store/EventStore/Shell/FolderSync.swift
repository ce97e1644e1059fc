import ChildProcesses
import Foundation

/// What a folder has in it survives a loss of power only once the folder itself is synced.
enum FolderSync {
  /// The folders in which something has to be made for `path` to be there; the one above `path` in any
  /// case, as a start before may have ended between making and syncing it.
  static func missing(_ path: String) -> [String] {
    var folders: [String] = []
    var folder = (path as NSString).standardizingPath
    repeat {
      folder = folder.parentDirectory
      folders.append(folder)
    } while folder != "." && folder != "/" && access(folder, F_OK) != 0
    return folders
  }

  /// As far as they may be read: those above the data folder may be somebody else's.
  static func sync(_ folders: [String]) { for folder in folders { sync(folder) } }

  @discardableResult
  static func sync(_ path: String) -> Bool {
    let descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    return fsync(descriptor) == 0
  }
}
