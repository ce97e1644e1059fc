import ChildProcesses
import Glibc

/// Queries of the mount table that never touch a mounted file system, which may hang.
enum MountPoints {
  /// Whether something is mounted at `path`. Only its parent directory is resolved.
  static func contains(_ path: String) -> Bool {
    guard let slash = path.lastIndex(of: "/"), let parent = resolve(String(path[...slash])) else {
      return false
    }
    return !points(in: table(), startingWith: parent + path[slash...], exactly: true).isEmpty
  }

  /// Returns the mount points inside a directory, relative to it.
  static func below(_ directory: String) -> Set<String> {
    resolve(directory).map { Set(points(in: table(), startingWith: $0 + "/", exactly: false)) }
      ?? []
  }

  /// Returns what follows `prefix` in each mount point of a mountinfo file that begins with it.
  static func points(in table: [UInt8], startingWith prefix: String, exactly: Bool) -> [String] {
    let escaped = Array(escapes.reduce(prefix) { $0.replacing($1.plain, with: $1.escaped) }.utf8)
    return table.split(separator: UInt8(ascii: "\n")).compactMap { line in
      let fields = line.split(separator: UInt8(ascii: " "), maxSplits: 5)
      guard fields.count > 4, !exactly || fields[4].count == escaped.count,
        fields[4].starts(with: escaped)
      else { return nil }
      let rest = String(decoding: fields[4].dropFirst(escaped.count), as: UTF8.self)
      return escapes.reversed().reduce(rest) { $0.replacing($1.escaped, with: $1.plain) }
    }
  }

  /// The kernel's escapes in mountinfo. The backslash comes first.
  private static let escapes: [(plain: String, escaped: String)] = [
    ("\\", "\\134"), (" ", "\\040"), ("\t", "\\011"), ("\n", "\\012"),
  ]

  private static func table() -> [UInt8] { KernelFile.read("/proc/self/mountinfo") ?? [] }

  /// Returns the real path without a trailing slash, so the root is empty.
  private static func resolve(_ path: String) -> String? {
    guard let resolved = realpath(path, nil) else { return nil }
    defer { free(resolved) }
    let text = String(cString: resolved)
    return text == "/" ? "" : text
  }
}
