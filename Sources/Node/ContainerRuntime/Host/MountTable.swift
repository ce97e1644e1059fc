import ChildProcesses
import Foundation
import Glibc

/// The mounts of a process, as /proc/self/mountinfo lists them.
public enum MountTable {
  /// Takes away all that is mounted at or below the folders.
  ///
  /// - Returns: whether nothing is left there. Only then may they be removed: through a mount the
  ///   removal would reach files that are not theirs.
  public static func unmount(below folders: [String]) -> Bool {
    // The kernel lists mounts by their real paths.
    let folders = Set(folders + folders.map(realPath))
    // A mount may lie upon another, and unmounting one may uncover the next.
    for _ in 0..<10 {
      let entries = MountEntry.current()
      // It is never empty: there is always a root.
      guard !entries.isEmpty else { return false }
      // An unmount does not propagate to a copy that has mounts below it.
      let views = folders.union(folders.flatMap(entries.aliases))
      let points = mountPoints(below: views, in: entries)
      if points.isEmpty { return true }
      // Only the outermost, because a path through an NFS mount waits for its server.
      let all = Set(points)
      for point in points where !hasAncestor(point, in: all) {
        // Mounts of most machines are shared: what lies in a bound folder would go at its origin, too.
        mount(nil, point, nil, UInt(MS_PRIVATE | MS_REC), nil)
        detach(point)
      }
    }
    return false
  }

  /// Whether something is mounted just there.
  public static func isMounted(_ path: String) -> Bool {
    let real = realPath(path)
    // The kernel escapes some characters, so only the part before the first of them is searched.
    let start = String(decoding: real.utf8.prefix(Int(strcspn(real, " \t\n\\#"))), as: UTF8.self)
    return MountEntry.current(mentioning: start).contains { $0.point == real }
  }

  /// Returns the real paths of the mount points inside `directory`.
  public static func mountPoints(below directory: String) -> [String] {
    let real = realPath(directory)
    return mountPoints(below: [real], in: MountEntry.current()).filter { $0 != real }
  }

  /// Resolves symbolic links without accessing a file system that is mounted at `path`.
  static func realPath(_ path: String) -> String {
    func resolved(_ path: String) -> String? {
      guard let real = realpath(path, nil) else { return nil }
      defer { free(real) }
      return String(cString: real)
    }
    var byte: CChar = 0
    let name = (path as NSString).lastPathComponent
    guard readlink(path, &byte, 1) < 0, !["/", ".", ".."].contains(name),
      let parent = resolved((path as NSString).deletingLastPathComponent)
    else { return resolved(path) ?? path }
    return (parent == "/" ? "" : parent) + "/" + name
  }

  /// Unmounts lazily. The mount leaves the table at once, but the call then releases the file
  /// system, which waits for an NFS server that is down.
  private static func detach(_ point: String) {
    let done = DispatchSemaphore(value: 0)
    OwnThread.run {
      umount2(point, Int32(MNT_DETACH | UMOUNT_NOFOLLOW))
      done.signal()
    }
    _ = done.wait(timeout: .now() + .seconds(5))
  }

  private static func hasAncestor(_ path: String, in paths: Set<String>) -> Bool {
    path.utf8.indices.contains {
      path.utf8[$0] == UInt8(ascii: "/") && paths.contains(String(Substring(path.utf8[..<$0])))
    }
  }

  /// Lets mounts pass between this machine and its containers, as they do where systemd runs it.
  public static func share() {
    guard let data = KernelFile.read("/proc/self/mountinfo"),
      !isRootShared(mountInfo: String(decoding: data, as: UTF8.self))
    else { return }
    mount(nil, "/", nil, UInt(MS_SHARED | MS_REC), nil)
  }

  static func isRootShared(mountInfo: String) -> Bool {
    let lines: [[Substring]] = mountInfo.split(separator: "\n").map { $0.split(separator: " ") }
    let root = lines.last { (fields: [Substring]) in fields.count > 6 && fields[4] == "/" }
    return root?.dropFirst(6).prefix { $0 != "-" }.contains { $0.hasPrefix("shared:") } ?? false
  }

  /// Mount points at or below one of the folders, the ones mounted last first.
  static func mountPoints(below folders: Set<String>, in entries: [MountEntry]) -> [String] {
    entries.map(\.point).filter { point in folders.contains { point.relative(to: $0) != nil } }
      .reversed()
  }

  /// The kernel writes space, tab, newline and backslash as a backslash and three octal digits.
  static func unescape(_ text: Substring) -> String {
    guard strchr(String(text), Int32(UInt8(ascii: "\\"))) != nil else { return String(text) }
    var bytes: [UInt8] = []
    let source = Array(text.utf8)
    var index = 0
    while index < source.count {
      if source[index] == UInt8(ascii: "\\"), index + 3 < source.count,
        let value = UInt8(
          String(decoding: source[(index + 1)...(index + 3)], as: UTF8.self), radix: 8)
      {
        bytes.append(value)
        index += 4
      } else {
        bytes.append(source[index])
        index += 1
      }
    }
    return String(decoding: bytes, as: UTF8.self)
  }
}
