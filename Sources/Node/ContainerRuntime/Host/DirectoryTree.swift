import Glibc

/// Recursive deletion that never enters a mount.
public enum DirectoryTree {
  /// A file operation that failed.
  public struct Failure: Error, Sendable, CustomStringConvertible {
    public var path: String
    public var code: Int32

    public var description: String {
      code == EBUSY
        ? "\(path) is still mounted; unmount it and try again"
        : "cannot delete \(path): \(String(cString: strerror(code)))"
    }
  }

  /// Deletes `path` with its contents, without following symbolic links. A missing path is no error.
  ///
  /// Each directory is first removed with rmdir(2), which rejects a mount point without accessing
  /// the mounted file system. So a mount that appears meanwhile, or whose server hangs, is safe too.
  ///
  /// - Throws: `Failure`, with `EBUSY` at a mount point.
  public static func remove(_ path: String) throws(Failure) {
    try remove(bytes: Array(path.utf8CString))
  }

  /// Takes a C string, because file names need not be UTF-8.
  private static func remove(bytes path: [CChar]) throws(Failure) {
    func failure() -> Failure {
      let code = errno
      let text = String(decoding: path.dropLast().map(UInt8.init(bitPattern:)), as: UTF8.self)
      return Failure(path: text, code: code)
    }
    if unlink(path) == 0 || errno == ENOENT { return }
    guard errno == EISDIR else { throw failure() }
    if rmdir(path) == 0 { return }
    guard errno == ENOTEMPTY || errno == EEXIST, let directory = opendir(path) else {
      throw failure()
    }
    var names: [[CChar]] = []
    while let entry = readdir(directory) {
      // An entry is only as long as its name, so `d_name` must not be copied as a whole.
      let start = UnsafeRawPointer(entry) + (MemoryLayout<dirent>.offset(of: \.d_name) ?? 0)
      let name = start.assumingMemoryBound(to: CChar.self)
      guard strcmp(name, ".") != 0, strcmp(name, "..") != 0 else { continue }
      names.append(Array(UnsafeBufferPointer(start: name, count: strlen(name) + 1)))
    }
    closedir(directory)
    let prefix: [CChar] = path.dropLast() + [CChar(UInt8(ascii: "/"))]
    for name in names { try remove(bytes: prefix + name) }
    guard rmdir(path) == 0 || errno == ENOENT else { throw failure() }
  }
}
