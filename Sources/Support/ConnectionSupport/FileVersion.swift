import Glibc

/// File metadata that changes whenever the file is replaced or rewritten. Follows symbolic links.
enum FileVersion: Equatable, Sendable {
  case missing
  /// A pipe, device or directory, which cannot safely be read a second time.
  case special
  case regular(inode: UInt64, bytes: Int, changedSeconds: Int, changedNanoseconds: Int)

  init(path: String) {
    var status = stat()
    if stat(path, &status) != 0 {
      self = .missing
    } else if status.st_mode & S_IFMT != S_IFREG {
      self = .special
    } else {
      self = .regular(
        inode: UInt64(status.st_ino), bytes: Int(status.st_size),
        changedSeconds: status.st_ctim.tv_sec, changedNanoseconds: status.st_ctim.tv_nsec)
    }
  }
}
